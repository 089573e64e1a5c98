# SPDX-License-Identifier: Apache-2.0
"""Headless Chromium, with a profile of its own, that asks nobody but the page's server."""
from selenium import webdriver
from selenium.common.exceptions import StaleElementReferenceException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.by import By

FLAGS = """--headless=new --no-sandbox --disable-gpu --disable-quic --no-first-run --disable-sync
--disable-background-networking --disable-component-update --disable-dev-shm-usage""".split()


class Browser:
    def __init__(self, bench):
        options = webdriver.ChromeOptions()
        options.binary_location = "/usr/bin/chromium"
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        self.downloads = bench.path("downloads")
        options.add_experimental_option("prefs", {"download.default_directory": str(self.downloads)})
        for flag in [*FLAGS, f"--user-data-dir={bench.path('browser')}"]:
            options.add_argument(flag)
        self.driver = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)

    def close(self):
        self.driver.quit()

    def open(self, url):
        self.driver.get(url)

    def go(self, url):
        """To another place in the same page."""
        self.driver.execute_script("location.href = arguments[0]", url)

    def title(self):
        return self.driver.title

    def all(self, selector):
        return self.driver.find_elements(By.CSS_SELECTOR, selector)

    def text(self, selector):
        """What a reader sees of the first one; "" if there is none, or it is being replaced."""
        try:
            found = self.all(selector)
            return found[0].text if found else ""
        except StaleElementReferenceException:
            return ""

    def click_text(self, selector, text):
        next(element for element in self.all(selector) if element.text == text).click()

    def type(self, selector, keys):
        self.all(selector)[0].send_keys(keys)

    def replace(self, selector, keys):
        self.all(selector)[0].clear()
        self.type(selector, keys)

    def double_click(self, selector):
        ActionChains(self.driver).double_click(self.all(selector)[0]).perform()

    def complaints(self):
        """Errors of scripts, and what the page's policy has kept it from."""
        return [entry for entry in self.driver.get_log("browser") if entry["level"] == "SEVERE"]
