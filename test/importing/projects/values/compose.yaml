# Interpolation, and the texts that Compose makes of YAML's scalars.
name: ${PROJECT:-My_Values}
services:
  scalars:
    image: registry.example.org/app:1
    environment:
      FLOAT: 1.10
      WHOLE_FLOAT: 1.0
      LARGE_FLOAT: 1234567.5
      SMALL_FLOAT: 0.00001
      EXPONENT: 1e3
      OCTAL: 0755
      NOT_OCTAL: 089
      HEX: 0x1F
      BINARY: 0b11
      GROUPED: 1_000
      SIGNED: +5
      LARGEST: 18446744073709551615
      TOO_LARGE: 99999999999999999999
      WORD: yes
      BOOLEAN: True
      DATE: 2020-01-02
      TIME: 12:30
      QUOTED: "0755"
      TAGGED: !!str 007
      NOTHING: ~
      FROM_SHELL:
      BLOCK: |
        one
         two # three
  variables:
    image: registry.example.org/app:${TAG-1}
    environment:
      - BARE=$SET.$SET-$UNSET
      - DEFAULTS=${EMPTY:-a} ${EMPTY-b} ${UNSET:-c} ${UNSET-d} ${SET:-e}
      - OTHERS=${EMPTY:+a} ${EMPTY+b} ${UNSET:+c} ${UNSET+d} ${SET:+e}
      - REQUIRED=${SET:?a} ${EMPTY?b}
      - NESTED=${UNSET:-${UNSET:-<${SET}>}}-${SET:-${UNSET:?never read}}
      - BRACES=${UNSET:-{"a":1}} ${UNSET:-a}} ${UNSET:-{}}
      - DOLLARS=$$SET $${SET} $$$SET $ $1 a$
      - LITERAL=$${settings.a} $$$${settings.b} $${secrets.c} $$$${secrets.d}
      - PRECEDENCE=${FROM_SHELL}
      - PROJECT=${COMPOSE_PROJECT_NAME}
      - QUOTES="kept"
      - EQUALS=a=b
      - TWICE=first
      - TWICE=second
      - ${SET}_NAME=from a variable
  words:
    image: registry.example.org/app:1
    entrypoint: sh -c "echo \"a\tb\" \x" 'c\nd' ""
    command: one\ word `a b` $$(c d) last 2>&1 discarded
  cleared:
    image: registry.example.org/app:1
    entrypoint: ""
    command: [run, "1", --flag=true]
    scale: "${COPIES:-2}"
    read_only: "${FLAG:-true}"
