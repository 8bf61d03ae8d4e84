"""The cookbook's programs with two inputs, whose records often have equal times."""
import collections
import pathlib
import random
import subprocess

from support import Case, wait_until

HEADER = "id,customer,product,quantity,price,at\n"
Order = collections.namedtuple("Order", "id customer product quantity price minute")


def verdicts(orders, deliveries, limit):
    stock, lines = collections.Counter(), []
    for minute in sorted({row.minute for row in orders + deliveries}):
        for delivery in (row for row in deliveries if row.minute == minute):
            stock[delivery.product] += delivery.quantity
        for number, order in ((number, row) for number, row in enumerate(orders) if row.minute == minute):
            spent = sum(row.price * row.quantity for row in orders[:number + 1]
                        if row.customer == order.customer and row.minute > minute - 60)
            fits = order.quantity <= stock[order.product]
            stock[order.product] -= order.quantity if fits else 0
            lines.append(f"{order.id}\t{'ok' if order.price else 'details'} {'ok' if spent <= limit else 'limit'} "
                         f"{'ok' if fits else 'stock'}")
    return sorted(lines)


class OrderValidation(Case):
    def setUp(self):
        super().setUp()
        rng = random.Random(1)
        orders, deliveries = ([Order(f"{kind}{number}", f"c{rng.randrange(4)}", f"p{rng.randrange(2)}",
                                     rng.randint(1, 3), rng.randrange(9), 20 * (number // 4))
                               for number in range(60)] for kind in "od")
        self.expected = verdicts(orders, deliveries, 25)
        self.files = []
        for topic, rows in (("orders", orders), ("deliveries", deliveries)):
            path = pathlib.Path(self.folder, topic + ".csv")
            path.write_text(HEADER + "".join(
                f"{','.join(map(str, row[:-1]))},2026-03-02T{row.minute // 60:02}:{row.minute % 60:02}:00Z\n"
                for row in rows))
            self.files.append(f"{topic}={path}")

    def test_on_files(self):
        output = self.run_program("order_validation", "--limit", "25", "--read", self.files[0], "--read", self.files[1])
        self.assertEqual(sorted(output.decode().splitlines()), self.expected)

    def test_a_load_keeps_the_order_of_ties_for_a_running_service(self):
        def stored():
            return sorted(self.weir("consume", "verdicts", "--print-key").decode().splitlines())

        for topic in ("orders", "deliveries", "verdicts"):
            self.weir("topic", "create", topic, "--partitions", "4", "--config", "retention.ms=-1")
        with subprocess.Popen(self.command("order_validation", "--limit", "25"), stderr=subprocess.DEVNULL) as service:
            try:
                wait_until(lambda: b"validation/" in subprocess.run(
                    self.command("weir", "group", "describe", "validation", "--members"), capture_output=True,
                    check=False).stdout)
                self.run_program("order_validation", "--load", self.files[0], "--load", self.files[1],
                                 "--key", "orders=id", "--key", "deliveries=id")
                wait_until(lambda: len(stored()) == len(self.expected))
            finally:
                service.terminate()
        self.assertEqual(stored(), self.expected)
