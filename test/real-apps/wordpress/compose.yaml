# WordPress on MariaDB. The file does not mention the uploads, which are in the image's VOLUME.
x-orion:
  backup: { to: nas }
services:
  web:
    image: ${REGISTRY}/wordpress:6.1
    ports: ['8080:80']
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_USER: wordpress
      WORDPRESS_DB_PASSWORD: password-of-the-blog
      WORDPRESS_CONFIG_EXTRA: |
        define('WP_HOME', 'http://localhost');
        define('WP_SITEURL', 'http://localhost');
        define('WP_HTTP_BLOCK_EXTERNAL', true);
        define('DISABLE_WP_CRON', true);
        define('AUTOMATIC_UPDATER_DISABLED', true);
    depends_on: [db]
    restart: unless-stopped
  db:
    image: ${REGISTRY}/mariadb:10.5
    environment:
      MARIADB_ROOT_PASSWORD: password-of-root
      MARIADB_DATABASE: wordpress
      MARIADB_USER: wordpress
      MARIADB_PASSWORD: password-of-the-blog
      MARIADB_AUTO_UPGRADE: '1'
    volumes: ['db:/var/lib/mysql']
    restart: unless-stopped
volumes:
  db:
