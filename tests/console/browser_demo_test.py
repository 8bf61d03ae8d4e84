"""Every screen on the fixed history of console_demo. The numbers follow from apps/samples/console_demo/traffic.cc."""
import json
from urllib.parse import quote

from browser import ENTER, ESCAPE, MARKUP, TAB, BrowserCase

START = 1_767_225_600_000  # 2026-01-01 00:00:00 UTC


class DemoCase(BrowserCase):
    flags = ()

    def setUp(self):
        super().setUp()
        self.console = self.start("console_demo", "--rate", "0", "--start-time", str(START), *self.flags)
        self.open(self.console)


class Causes(DemoCase):
    """Each test starts at the overview and only follows links."""

    def test_a_stuck_session_a_lagging_group_and_an_open_window(self):
        self.follow_finding("shipments-0", "eve")
        self.see(".blocker", "shipments-0 at offset 0", "the carrier zeppelin does not answer")
        self.see_facts({"Session": "eve", "Waiting behind it": "1 record"})
        self.see_stats({"Retrying": "1", "Handled": "7", "Dead letters": "5"})
        self.see_rows("partitions", ("Partition", "Lag", "Unfinished"),
                      [["shipments-0", "11", "2"], ["shipments-1", "0", "0"]])
        self.click("shipments-0 at offset 0")
        self.see('.panel [data-part="Value"]', '"carrier": "zeppelin"')

        self.follow_finding("billing")
        self.see(".banner", "This group has no members", "25 unread records", "orders-0 (13)")
        self.see_stats({"Lag": "25", "Members": "0"})
        self.see_rows("offsets", ("Partition", "Committed offset", "End offset", "Lag"),
                      [["orders-0", "2", "15", "13"], ["orders-1", "2", "13", "11"], ["orders-2", "2", "3", "1"]])
        self.see('canvas[aria-label^="Lag in records: 25 at"]')

        self.follow_finding("window", "orders-2")
        self.see('[data-part="explanation"]', "Task 0_2", "00:01:10", "00:00:30", "No input")
        self.see_facts({"Oldest window": "2026-01-01 00:00:00 to 2026-01-01 00:01:00", "Grace period": "10 s",
                        "Held back by": "orders-2", "Last advanced by": "orders-2 at offset 2", "Late records": "0"})
        self.click("orders-2 at offset 2")
        self.see_rows("records", ("Offset", "Key"), [["2", "paris"]])
        self.see("[data-part=progress]", "Reached the end")


class Screens(DemoCase):
    def test_topology_and_state(self):
        self.click("Topology", ".sidebar")
        self.see_stats({"Records read": "31", "Lag": "0", "Dropped": "2", "Input rate": "0/s"})
        self.see(".node", "paid-orders", "30 in")
        self.see(".node", "revenue", "28 in", "1 dropped")
        self.assertEqual(self.texts(".box-title strong"), ["Sub-topology 0", "Sub-topology 1"])
        self.assertEqual(len(self.texts(".edge.topic")), 1)
        self.click("paid-orders", ".graph")
        self.see_facts({"Records in": "30", "Records out": "28"})
        self.click("orders", ".graph")
        self.see_facts({"Records in": "31", "Records out": "30", "Deserialization": "1"})

        self.click("State", ".sidebar")
        self.click("customers", "main")
        self.until(lambda: sorted(self.rows("entries", "Key", "Value")),
                   [["ada", "8"], ["bob", "7"], ["cy", "7"], ["dee", "6"]])
        self.fill(key="bob" + ENTER)
        self.see_rows("entries", ("Key", "Value"), [["bob", "7"]])
        self.fill(key="", **{"from": "c", "to": "e" + ENTER})
        self.see_rows("entries", ("Key", "Value"), [["cy", "7"], ["dee", "6"]])
        self.click("revenue", "main")
        self.fill(fromTime="2026-01-01 00:01", key="berlin" + ENTER)
        self.see_rows("entries", ("Start (UTC)", "Value"),
                      [["2026-01-01 00:01:00", "6200"], ["2026-01-01 00:02:00", "7800"]])

    def test_topics_groups_nodes_and_schemas(self):
        self.see_stats({"Nodes": "1"})
        self.go("topics?topics.filter=orders.d")
        self.see_rows("topics", ("Topic", "Status", "Partitions"), [["orders.dlq", "Online", "1"]])
        self.go("topics/orders")
        self.see_stats({"Records": "31", "Partitions": "3", "Replicas": "1", "Write rate": "0/s"})
        self.see_rows("partitions", ("Partition", "Start offset", "High watermark"),
                      [["0", "0", "15"], ["1", "0", "13"], ["2", "0", "3"]])
        self.click("Consumers")
        self.see_rows("consumers", ("Group", "Lag"), [["billing", "25"], ["sales", "0"]])
        self.go("topics/orders?tab=settings&settings.filter=retention.ms")
        self.until(lambda: self.rows("settings", "Setting", "Value", "Source")[:1],
                   [["retention.ms", "-1", "Set for this topic"]])
        self.go("groups?groups.sort=-Lag")
        self.until(lambda: self.rows("groups", "Group", "Lag")[:2], [["billing", "25"], ["shipping", "11"]])
        self.click("Nodes", ".sidebar")
        self.see_stats({"Nodes": "1", "Offline": "0"})
        self.click("Schemas", ".sidebar")
        self.see_rows("subjects", ("Subject", "Type", "Latest version"), [["inventory-value", "Avro", "1"]])
        self.click("inventory-value")
        self.see('[data-part="Schema"]', '"name": "quantity"')
        self.go("records/inventory?contains=cake")
        self.see_rows("records", ("Key", "Value"), [["cake", '{"article":"cake","warehouse":"berlin","quantity":30}']])

    def test_tables_replace_missing_libraries(self):
        self.expected_errors = ["/vendor/"]
        self.driver.execute_cdp_cmd("Network.enable", {})
        self.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": ["*/vendor/*"]})
        self.addCleanup(self.driver.execute_cdp_cmd, "Network.setBlockedURLs", {"urls": []})
        self.go("topology/sales")
        self.until(lambda: ["paid-orders", "30", "28"] in self.rows("operators", "Operator", "In", "Out"))
        self.see(".banner", "The graph needs dagre")
        self.go("charts/orders")
        self.see(".banner", "The chart needs Chart.js")
        self.go("groups/billing")
        self.until(lambda: self.rows("lag-in-records", "Value")[:1], [["25"]])

    def test_markup_in_sessions_state_and_dead_letters_is_text(self):
        shipment = {"order": MARKUP, "carrier": "zeppelin", "address": MARKUP}
        self.produce("shipments", {"key": MARKUP, "value": json.dumps(shipment)})
        order = {"id": "o", "customer": MARKUP, "article": "tea", "cents": 2**53 + 1}
        self.produce("orders", {"key": MARKUP, "value": json.dumps(order), "timestamp": START + 170_000})
        names = ("topic", "session", "reason", "error.class", "error.message")
        headers = [[f"__session.dlq.{name}", MARKUP] for name in names] + [["__session.dlq.partition", "0"]]
        self.weir("topic", "create", "forged.dlq")
        self.produce("forged.dlq", {"key": MARKUP, "value": MARKUP, "headers": headers})
        self.go("sessions/shipping?tab=unfinished")
        self.assert_markup_is_text('[data-table="unfinished"]')
        self.go("state/sales/customers")
        self.assert_markup_is_text('[data-table="entries"]')
        self.go(f"state/sales/revenue?key={quote(MARKUP)}")
        self.see_rows("entries", ("Key", "Value"), [[MARKUP, "9007199254740993"]])
        self.go("dead-letters/forged.dlq?record=0:0")
        self.see_rows("reasons", ("Reason", "Most frequent errors"), [[MARKUP, f"{MARKUP} ×1"]])
        self.see_facts({"Reason": MARKUP, "Session": MARKUP})
        self.assert_markup_is_text('[data-part="Error"]')


class Interaction(DemoCase):
    def tab_to(self, text):
        for _ in range(60):
            self.press(TAB)
            if self.script("return read(document.activeElement)").startswith(text):
                return
        self.fail(f"the Tab key does not reach {text}")

    def test_the_keyboard_reaches_a_record_and_a_dialog(self):
        self.tab_to("Records")
        self.press(ENTER)
        self.see('[data-table="topics"]', "orders")
        self.press("/", "invent")
        self.see_rows("topics", ("Topic",), [["inventory"]])
        self.tab_to("inventory")
        self.press(ENTER)
        self.see("[data-part=found]", "5 records")
        self.tab_to("4")
        self.press(ENTER)
        self.see_facts({"Offset": "4"})
        self.tab_to("Resend")
        self.press(ENTER)
        self.see("dialog[open]", "Resend this record")
        self.press(ESCAPE)
        self.until(lambda: self.texts("dialog"), [])
        self.assertEqual(self.texts(":focus"), ["Resend"])
        self.press(ESCAPE)
        self.until(lambda: self.texts(".panel, :focus"), ["4"])

    def test_a_refresh_disturbs_nothing_and_a_hidden_tab_rests(self):
        self.go("topics/orders?tab=settings")
        self.see('[data-table="settings"]', "segment.bytes")
        self.press("/", "e")
        self.script("scrollTo(0, 90)")
        state = "const input = document.activeElement; return [input.value, input.selectionStart, scrollY]"
        self.produce("orders", {"key": "paris", "value": None})
        self.see_stats({"Records": "32"})
        self.assertEqual(self.script(state), ["e", 1, 90])
        self.script("getSelection().selectAllChildren(all('[data-stat=Partitions] dd')[0])")
        self.await_refresh()
        self.assertEqual(self.script("return `${getSelection()}`.trim()"), "3")

        hide = "Object.defineProperty(document, 'hidden', {value: arguments[0], configurable: true});" \
               "document.dispatchEvent(new Event('visibilitychange'))"
        self.script(hide, True)
        self.until(lambda: self.script("return probe.timers.size === 0 && probe.requests === probe.responses"))
        self.produce("orders", {"key": "paris", "value": None})
        self.see_stats({"Records": "32"})
        self.script(hide, False)
        self.see_stats({"Records": "33"})

    def test_a_read_only_console_previews_but_does_not_write(self):
        self.go("groups/billing")
        self.click("Reset offsets")
        self.click("Preview")
        self.see_rows("reset", ("New offset", "Effect"), [["0", "Rereads 2"]] * 3)
        self.see("dialog", "read-only", "--console-allow-writes")
        self.see('dialog [aria-disabled="true"]', "Reset offsets")
        self.click("Reset offsets", "dialog")
        self.expected_errors = ["status of 403"]
        forced = self.driver.execute_async_script("""
            import("./core/api.js")
              .then((api) => api.post(["groups", "billing", "reset"], {to: "latest", execute: true}))
              .then(arguments[0], (error) => arguments[0](error.status));
        """)
        self.assertEqual(forced, 403)
        self.assertEqual(self.console.get("groups/billing")["lag"], "25")


class Writes(DemoCase):
    flags = ("--console-allow-writes",)

    def test_one_dead_letter_or_those_with_one_error_are_repaired(self):
        def states():
            return {one["session"]: one["state"] for one in self.console.get("dead-letters/failed.dlq")["letters"]}

        def letter(session, error):
            facts = {"topic": "notes", "partition": "0", "reason": "permanent", "error.message": error}
            return {"key": session, "value": "v", "headers": [[f"__session.dlq.{name}", facts[name]] for name in facts]}

        for topic in ("notes", "failed.dlq"):
            self.weir("topic", "create", topic)
        self.produce("failed.dlq", letter("a", MARKUP), letter(MARKUP, "busy"), letter("c", MARKUP),
                     letter("d", "busy"), letter("e", "busy again"), letter("f", "busy again"))
        self.go("dead-letters/failed.dlq")
        self.click(MARKUP, '[data-table="reasons"]')
        self.see_rows("letters", ("Session", "Error"), [["a", MARKUP], ["c", MARKUP]])
        self.click("Discard")
        self.click("Preview")
        self.see_stats({"To give up": "2"})
        self.assertEqual(set(states().values()), {"pending"})
        self.click("Discard 2 records", "dialog")
        self.see("dialog", "2 records were discarded")
        self.assert_markup_is_text("dialog")

        for offset, verb, done in ((1, "Redrive", "redriven"), (5, "Discard", "discarded")):
            self.go(f"dead-letters/failed.dlq?record=0:{offset}")
            self.click(f"{verb} this one")
            self.click("Preview")
            self.click(f"{verb} 1 record", "dialog")
            self.see("dialog", f"1 record was {done}")
            self.click("Close", "dialog")
            self.see_facts({"State": done.capitalize()})
        self.go("dead-letters/failed.dlq")
        self.click("Redrive")
        self.fill("dialog", error="busy")
        self.click("Preview")
        self.click("Redrive 1 record", "dialog")
        self.see("dialog", "1 record was redriven")
        self.assertEqual(states(), {"a": "discarded", MARKUP: "redriven", "c": "discarded", "d": "redriven",
                                    "e": "pending", "f": "discarded"})
        self.assertEqual([json.loads(line)["key"] for line in self.weir("consume", "notes", "-o", "json").splitlines()],
                         [MARKUP, "d"])

    def test_redrive_and_reset_follow_their_previews(self):
        self.click("Dead letters", ".sidebar")
        self.see_rows("topics", ("Topic", "Pending"), [["shipments.dlq", "5"], ["orders.dlq", "2"]])
        self.click("shipments.dlq")
        self.see('[data-table="reasons"]', "the carrier pigeon is fully booked ×3", "the shipment has no address ×2")
        letters = self.console.get("dead-letters/shipments.dlq")["letters"]
        self.see_rows("letters", ("Partition", "Offset"), [[str(one["partition"]), one["offset"]] for one in letters])
        self.click("Redrive")
        self.fill("dialog", session="cy")
        self.click("Preview")
        self.see_stats({"To send": "1", "Held back": "0"})
        self.fill("dialog", session="dee")
        self.see("dialog .primary", "Preview")  # the preview was for another session
        self.click("Preview")
        self.see_rows("targets", ("Destination", "Records"), [["shipping-shipments-redrive", "1"]])
        self.assertEqual(self.console.get("dead-letters/shipments.dlq")["redriven"], "0")
        self.see("dialog", "arrive after this preview are redriven as well")
        self.click("Redrive 1 record and any newer", "dialog")
        self.see("dialog", "1 record was redriven")
        self.click("Close", "dialog")
        self.see_stats({"Pending": "4", "Redriven": "1", "Total": "5"})
        self.go("sessions/shipping")
        self.see_stats({"Handled": "8"})

        self.go("groups/billing?dialog=reset")
        self.fill("dialog", to="offset", offset="10", topic="orders", partitions="0, 1" + ENTER)
        self.see_rows("reset", ("Partition", "Effect"), [["orders-0", "Skips 8"], ["orders-1", "Skips 8"]])
        self.assertEqual(self.console.get("groups/billing")["lag"], "25")
        self.click("Reset offsets", "dialog")
        self.see("dialog", "2 partitions were reset")
        self.see_stats({"Lag": "9"})
