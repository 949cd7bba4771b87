# A rebuild of the same release. Its trial has no internet, so the tunnel does not come up.
services:
  daemon:
    image: ${REGISTRY}/transmission:3.00-r2
