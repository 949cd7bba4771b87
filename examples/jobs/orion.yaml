# Two jobs: `orion apply -f examples/jobs/orion.yaml`, then wait for the night, or `orion run disk-report -f`.
apiVersion: orion/v1
kind: Config
metadata:
  name: reports
spec:
  jobs:
    - name: disk-report
      source: .
      entry: report.mjs
      schedule: '0 3 * * *'
      timeZone: Europe/Berlin
      # After an outage, a late report is still useful until six.
      startWithinSeconds: 10800
      retries: 2
      timeoutSeconds: 600
    - name: announce
      path: /
      command: echo The disk report is ready
      after: [disk-report]
