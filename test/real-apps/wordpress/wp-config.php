<?php
// Configures WordPress from the container's variables, at each request.

foreach (['NAME' => 'wordpress', 'USER' => '', 'PASSWORD' => '', 'HOST' => 'mysql'] as $name => $default) {
    define("DB_$name", getenv("WORDPRESS_DB_$name") ?: $default);
}
define('DB_CHARSET', 'utf8mb4');
$table_prefix = getenv('WORDPRESS_TABLE_PREFIX') ?: 'wp_';

foreach (['AUTH', 'SECURE_AUTH', 'LOGGED_IN', 'NONCE'] as $use) {
    define("{$use}_KEY", hash('sha256', "@SEED@ $use key"));
    define("{$use}_SALT", hash('sha256', "@SEED@ $use salt"));
}

eval(getenv('WORDPRESS_CONFIG_EXTRA') ?: '');

defined('ABSPATH') || define('ABSPATH', __DIR__ . '/');
require_once ABSPATH . 'wp-settings.php';
