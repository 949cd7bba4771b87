#!/bin/bash -e
# Copies WordPress into a web root that lacks it, and gives it a configuration with new keys.
[ "$1" = apache2-foreground ] || exec "$@"

if [ ! -e index.php ] && [ ! -e wp-includes/version.php ]; then
  echo "Copying WordPress to $PWD"
  cp -a --no-clobber /usr/src/wordpress/. .
  chown www-data: .
fi
if [ ! -s wp-config.php ]; then
  sed "s/@SEED@/$(head -c 32 /dev/urandom | sha256sum | cut -c-64)/" /usr/src/wordpress/wp-config-docker.php > wp-config.php
  chown www-data: wp-config.php
fi
exec "$@"
