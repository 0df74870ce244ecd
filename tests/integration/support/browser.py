"""Debian's headless Chromium for the tests of the live pages."""

import contextlib
import shutil
import tempfile

from tiers import missing_peer


@contextlib.contextmanager
def browser(width=1280, height=900, dark=False, script=True):
    from selenium import webdriver  # Only CI installs it, and files with quick tests import this module.

    program, driver = shutil.which("chromium"), shutil.which("chromedriver")
    if not program or not driver:
        missing_peer("chromium and chromedriver are not installed")
    options = webdriver.ChromeOptions()
    options.binary_location = program
    with tempfile.TemporaryDirectory(prefix="holdfast-browser-", ignore_cleanup_errors=True) as profile:
        for option in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--disable-extensions",
                       "--disable-background-networking", "--no-first-run", f"--user-data-dir={profile}"):
            options.add_argument(option)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        if not script:
            options.add_experimental_option("prefs", {"profile.managed_default_content_settings.javascript": 2})
        opened = webdriver.Chrome(service=webdriver.chrome.service.Service(driver), options=options)
        try:
            # The window of a headless browser has a least width; a phone's is set past it.
            opened.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                   {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600})
            opened.execute_cdp_cmd("Emulation.setEmulatedMedia",
                                   {"features": [{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}]})
            yield opened
        finally:
            opened.quit()
