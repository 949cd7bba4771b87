#!/bin/bash -e
# Initialises an empty data directory from MARIADB_* or MYSQL_*, and starts the server as its user.
# With MARIADB_AUTO_UPGRADE, it first upgrades the system tables of another version.
[[ $1 != -* ]] || set -- mariadbd "$@"
[[ $1 = mariadbd || $1 = mysqld ]] || exec "$@"
data=/var/lib/mysql

if [ "$(id -u)" = 0 ]; then
  find $data /run/mysqld ! -user mysql -exec chown -h mysql: {} +
  exec gosu mysql "$0" "$@"
fi

root_password=${MARIADB_ROOT_PASSWORD:-$MYSQL_ROOT_PASSWORD}
database=${MARIADB_DATABASE:-$MYSQL_DATABASE}
user=${MARIADB_USER:-$MYSQL_USER}
password=${MARIADB_PASSWORD:-$MYSQL_PASSWORD}

# Clients cannot reach this server.
start_private_server() {
  "$@" --skip-networking &
  server=$!
  until mariadb-admin ping &> /dev/null; do
    kill -0 $server 2> /dev/null || { echo 'The server did not start' >&2; exit 1; }
    sleep 0.2
  done
}
stop_private_server() { kill $server; wait $server; }

# Such as 10.11.
series() { grep -oE '[0-9]+\.[0-9]+' | head -1; }

if [ ! -d $data/mysql ]; then
  : "${root_password:?an empty data directory needs MARIADB_ROOT_PASSWORD}"
  mariadb-install-db --datadir=$data --auth-root-authentication-method=normal --skip-test-db --skip-name-resolve
  start_private_server "$@"
  {
    echo "DROP USER IF EXISTS root@'127.0.0.1', root@'::1', root@'$HOSTNAME';"
    echo "GRANT ALL ON *.* TO root@localhost IDENTIFIED BY '$root_password', root@'%' IDENTIFIED BY '$root_password' WITH GRANT OPTION;"
    [ -z "$database" ] || echo "CREATE DATABASE \`$database\`;"
    [ -z "$user" ] || echo "CREATE USER '$user'@'%' IDENTIFIED BY '$password';"
    [ -z "$user" ] || [ -z "$database" ] || echo "GRANT ALL ON \`$database\`.* TO '$user'@'%';"
  } | mariadb -u root
  stop_private_server
elif [ "$(series < $data/mysql_upgrade_info)" != "$(mariadbd --version | series)" ]; then
  if [ -n "$MARIADB_AUTO_UPGRADE" ]; then
    start_private_server "$@" --skip-grant-tables
    mariadb-upgrade --upgrade-system-tables
    stop_private_server
  else
    echo 'The data is from another version. Set MARIADB_AUTO_UPGRADE to upgrade it.' >&2
  fi
fi
exec "$@"
