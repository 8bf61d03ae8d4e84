"""confluent-kafka's SchemaRegistryClient against the built-in registry."""
import tempfile
import unittest

import served


class ConfluentClient(unittest.TestCase):
    def test_the_client_works(self):
        python = served.installed("python") / "bin/python"
        with tempfile.TemporaryDirectory(prefix="weir-test-") as data, \
                served.Process(served.WEIR, "serve", "--data", data, "--listen", "0", "--schema-registry", "0") as weir:
            weir.line()
            url = weir.line().removeprefix("schema registry on ")
            served.run(python, "-B", served.DRIVERS / "confluent_registry.py", url)
