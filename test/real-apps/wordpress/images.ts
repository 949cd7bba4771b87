// Images of WordPress and MariaDB, with the paths, users and variables of the official ones.

import { type Image, userLayer } from '../images/image.ts';

const mariadb = (version: string, debian: Image['debian']): Image => ({
  name: `mariadb:${version}`,
  debian,
  layers: [
    userLayer('mysql', 999, '/var/lib/mysql'),
    {
      packages: ['mariadb-server'],
      script: `mariadbd --version | grep -F ' ${version}.'
        find /var/lib/mysql -mindepth 1 -delete
        sed -i -E '/^(bind-address|user|log_error)\\b/d' /etc/mysql/mariadb.conf.d/50-server.cnf
        printf '[mariadbd]\\nskip-name-resolve\\n' > /etc/mysql/conf.d/container.cnf
        install -d -o mysql -g mysql -m 1777 /run/mysqld`,
    },
  ],
  entrypoint: 'wordpress/mariadb-entrypoint.sh',
  command: ['mariadbd'],
  volumes: ['/var/lib/mysql'],
  ports: ['3306/tcp'],
});

const wordpress: Image = {
  name: 'wordpress:6.1',
  debian: 'bookworm',
  layers: [
    {
      packages: ['wordpress', 'wordpress-theme-twentytwentythree', 'apache2', 'libapache2-mod-php'],
      // Debian links to libraries and themes, and has its own way to configure sites.
      script: `cp -RL /usr/share/wordpress /usr/src/wordpress
        cp -RL /var/lib/wordpress/wp-content/themes /usr/src/wordpress/wp-content/
        rm -r /usr/src/wordpress/{wp-config.php,.htaccess} /usr/share/wordpress /var/www/html/index.html
        chown -R www-data: /usr/src/wordpress /var/www/html
        echo 'ServerName localhost' > /etc/apache2/conf-enabled/name.conf
        ln -sf /dev/stderr /var/log/apache2/error.log; ln -sf /dev/stdout /var/log/apache2/access.log`,
    },
    {
      files: {
        '/usr/src/wordpress/wp-config-docker.php': 'wordpress/wp-config.php',
        '/usr/local/bin/apache2-foreground': 'wordpress/apache2-foreground.sh',
      },
    },
  ],
  entrypoint: 'wordpress/wordpress-entrypoint.sh',
  command: ['apache2-foreground'],
  volumes: ['/var/www/html'],
  ports: ['80/tcp'],
  workingDirectory: '/var/www/html',
  stopSignal: 'SIGWINCH',
};

export const images = [wordpress, mariadb('10.5', 'bullseye'), mariadb('10.11', 'bookworm')];
