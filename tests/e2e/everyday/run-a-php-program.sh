# SPDX-License-Identifier: Apache-2.0
# A page with a counter, and sessions that are files here.
mkdir sessions
cat > index.php <<'END'
<?php
session_save_path('sessions'); session_id('someone'); session_start();
$_SESSION['visits'] = ($_SESSION['visits'] ?? 0) + 1;
file_put_contents('visits', "{$_SESSION['visits']}\n", FILE_APPEND | LOCK_EX);
$settings = include 'settings.php';
echo "$settings[colour] $_SESSION[visits]\n";
END
echo '<?php return ["colour" => "red"];' > settings.php
port=$(free_port)
php -S "127.0.0.1:$port" 2> /dev/null &
soon curl -fs "127.0.0.1:$port/settings.php"
for _ in 1 2 3; do curl -s "127.0.0.1:$port/"; done
echo '<?php return ["colour" => "blue"]; echo "never";' > "$THERE/settings.php"
is_blue() { curl -s "127.0.0.1:$port/" | grep blue; }
soon is_blue # compiled pages are looked at every other second
head -n 3 visits
rm visits sessions/*
