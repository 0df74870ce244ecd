<?php
// Counts page views in a PHP session: php -d session.save_handler=redis -d session.save_path=tcp://<host>:<port> session_counter.php
//
// Like a web request, each session_start() opens a new connection. The script prints each count on a line, and exits at the first
// warning. It writes to STDOUT because PHP does not start a session after an echo.

set_error_handler(function (int $level, string $message) {
    throw new ErrorException($message, 0, $level);
});

session_id('visitor');
while (true) {
    session_start();
    $_SESSION['views'] = ($_SESSION['views'] ?? 0) + 1;
    $_SESSION['cart'] ??= bin2hex(random_bytes(10000));
    session_write_close();

    // A request that leaves its session unchanged only extends the expiry.
    session_start();
    fwrite(STDOUT, $_SESSION['views'] . "\n");
    session_write_close();
    usleep(5000);
}
