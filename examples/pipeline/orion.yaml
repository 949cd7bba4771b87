# A pipeline that branches and joins again:
#
#   orion apply -f examples/pipeline/orion.yaml
#   orion run words --input README.md
#   orion logs job/summary -f
apiVersion: orion/v1
kind: Config
metadata:
  name: word-count
spec:
  jobs:
    - name: words
      path: /
      command: [sh, -c, 'grep -oE "[A-Za-z]+" | tr A-Z a-z > "$ORION_OUTPUT"']
    - name: total
      path: /
      command: [sh, -c, 'wc -l > "$ORION_OUTPUT"']
      after: [words]
    - name: frequent
      path: /
      command: [sh, -c, 'sort | uniq -c | sort -rn | head -n 3 > "$ORION_OUTPUT"']
      after: [words]
    - name: summary
      source: .
      entry: summary.mjs
      after: [total, frequent]
