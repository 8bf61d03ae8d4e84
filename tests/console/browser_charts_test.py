"""Charts in the browser, and records as columns and as a download."""
import csv
import json
import os
from pathlib import Path

from browser import ENTER, MARKUP, BrowserCase, webdriver
from console_charts_test import HOUR, START, json_lines, reading
from console_support import Console
from support import BIN


class ChartCase(BrowserCase):
    def see_lines(self, expected):
        """What Chart.js has been given: by label, the hours since START and the values."""
        self.until(lambda: self.script("""
            const [start, hour] = arguments;
            const lines = window.Chart?.getChart(all(".chart.large canvas")[0] ?? "")?.data.datasets ?? [];
            const point = ({x, y}) => [(x - start) / hour, y];
            return Object.fromEntries(lines.map(({label, data}) => [label, data.map(point)]));
        """, START, HOUR), expected)

    def use_phone(self):
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                    {"width": 390, "height": 800, "deviceScaleFactor": 1, "mobile": False})
        self.addCleanup(self.driver.execute_cdp_cmd, "Emulation.clearDeviceMetricsOverride", {})


class Charts(ChartCase):
    def test_a_live_result_is_drawn_for_the_chosen_keys(self):
        def write(*rows):
            self.produce("readings", *({"key": row["room"], "value": json.dumps(row)} for row in rows))

        self.weir("topic", "create", "readings")
        write(reading(MARKUP, 20, 0), reading("hall", 9, 0), reading(MARKUP, 22.5, 1), reading("hall", 8, 2))
        self.open(self.start("temperatures", "--console", "0"))
        self.click("Charts", ".sidebar")
        self.click("hourly-maxima")
        self.see_lines({MARKUP: [[0, 20], [1, 22.5]], "hall": [[0, 9]]})
        write(reading("hall", 7, 3))
        self.see_lines({MARKUP: [[0, 20], [1, 22.5]], "hall": [[0, 9], [2, 8]]})
        self.see_rows("keys", ("Key", "Lowest", "Highest"), [[MARKUP, "20", "22.5"], ["hall", "8", "9"]])
        self.assert_markup_is_text(".legend")

        self.script("all('[data-table=keys] tbody input')[1].click()")
        self.see_lines({MARKUP: [[0, 20], [1, 22.5]]})
        canvas = self.driver.find_element("css selector", ".chart.large canvas")
        webdriver.ActionChains(self.driver).click_and_hold(canvas).move_by_offset(canvas.size["width"] // 2 + 5, 0) \
            .release().perform()
        self.see_lines({MARKUP: [[1, 22.5]]})
        self.fill(to="2026-03-01 01:00", **{"from": "2026-03-01" + ENTER})
        self.see_lines({MARKUP: [[0, 20]]})

        self.go("records/hourly-maxima?start=oldest&key=hall")
        self.see_rows("records", ("Key", "Window start", "Window end", "Value"), [
            ["hall", "2026-03-01 00:00:00Z", "2026-03-01 01:00:00Z", "9"],
            ["hall", "2026-03-01 02:00:00Z", "2026-03-01 03:00:00Z", "8"]])
        self.go("state/temperatures/hottest?key=hall&toTime=2026-03-01 00:30")
        self.see(".empty", "retention of 1 h 5 min")
        self.go("records/readings?start=time&at=2026-03-01 02:00")
        self.see(".banner", "skips no record", "the time of loading")

    def test_a_file_opens_on_its_chart(self):
        rows = self.write("readings.jsonl", json_lines([reading(MARKUP, 20, 0), reading(MARKUP, 21, 1)]))
        console = Console([os.path.join(BIN, "temperatures"), "--read", rows, "--console", "0"])
        self.addCleanup(console.close)
        self.driver.get(console.url.geturl())
        self.see_lines({MARKUP: [[0, 20], [1, 21]]})
        self.assertEqual(self.texts(".sidebar nav a"), ["Records", "Charts"])
        self.click("Browse its records")
        self.see_rows("records", ("Key", "Value"), [[MARKUP, "21"], [MARKUP, "20"]])

    def test_a_comparison_draws_both_sides(self):
        rows = [reading(MARKUP, 20, 0), reading(MARKUP, 85, 1), reading(MARKUP, 19, 1)]
        self.run_program("temperatures", "--load", self.write("readings.jsonl", json_lines(rows)), "--finish")
        self.driver.get(self.start("temperatures_fixed", "--replay", "--compare", "--console", "0").url.geturl())
        self.see_lines({f"{MARKUP}, replayed": [[0, 20], [1, 19]], f"{MARKUP}, stored": [[0, 20], [1, 85]]})
        self.see_rows("keys", ("Key", "Highest, replayed", "Highest, stored"), [[MARKUP, "20", "85"]])


class Members(ChartCase):
    def setUp(self):
        super().setUp()
        self.weir("topic", "create", "notes", "--config", "retention.ms=-1")
        self.open(self.start("weir", "serve", "--listen", "0", "--console", "0"))

    def test_members_become_columns_and_a_guarded_download(self):
        long = "x" * 20000
        values = ['{"id":9007199254740993,"text":"=1+1","tags":[1,{"a":","}]}',
                  json.dumps({"id": -2.5, MARKUP: MARKUP, "text": None, "key": 'a,"b"\n'}), '{"id":1,"id":2}', "@plain",
                  json.dumps({"text": long})]
        self.produce("notes", *({"key": "+k", "value": value, "timestamp": START} for value in values),
                     *({"key": "more", "value": f'{{"id":{number}}}', "timestamp": START} for number in range(600)))
        self.go("records/notes?start=oldest&key=%2Bk")
        self.see(".check", "Members as columns")
        self.script("all('.check input')[0].click()")
        self.until(lambda: self.rows("records", "id", "text", "tags", MARKUP, "Value")[:4], [
            ["9007199254740993", "=1+1", '[1,{"a":","}]', "", ""], ["-2.5", "[null]", "", MARKUP, ""],
            ["", "", "", "", '{"id":1,"id":2}'], ["", "", "", "", "@plain"]])
        self.assert_markup_is_text("th")

        self.driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": self.folder})
        self.go("records/notes?start=oldest")
        self.see("[data-part=found]", "50 records")
        self.click("Download CSV")
        self.see(".banner", "Saved 605 records")
        saved = Path(self.folder, "notes.csv")
        self.until(lambda: saved.exists() and saved.stat().st_size > 0)
        with saved.open(newline="", encoding="utf-8") as file:
            rows = list(csv.reader(file))
        place = ["2026-03-01T00:00:00.000Z", "0"]
        self.assertEqual(rows[:6], [
            ["timestamp", "partition", "offset", "key", "id", "text", "tags", MARKUP, "value.key", "value"],
            [*place, "0", "'+k", "9007199254740993", "'=1+1", '[1,{"a":","}]', "", "", ""],
            [*place, "1", "'+k", "-2.5", "", "", MARKUP, 'a,"b"\n', ""],
            [*place, "2", "'+k", "", "", "", "", "", '{"id":1,"id":2}'],
            [*place, "3", "'+k", "", "", "", "", "", "'@plain"],
            [*place, "4", "'+k", "", long, "", "", "", ""]])
        self.assertEqual([row[4] for row in rows[6:]], [str(number) for number in range(600)])

    def test_a_phone_shows_keys_and_values_below_one_row_of_navigation(self):
        self.produce("notes", {"key": "some key", "value": "x" * 200})
        self.use_phone()
        self.go("records/notes")
        self.see("td", "some key")
        self.assertLess(self.script("return all('.sidebar')[0].offsetHeight"), 60)
        edges = self.script("return all('[data-table=records] td').map((one) => one.getBoundingClientRect().right)")
        self.assertLessEqual(max(edges), 390)
