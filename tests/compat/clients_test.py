"""Unmodified Kafka client libraries against `weir serve`. Each class is a ctest test, so each is skipped alone."""
import os

import client_cases as cases
import served
from served import DRIVERS


class ConfluentKafka(cases.Basics, cases.Transactions, cases.ClientCase):
    @staticmethod
    def driver():
        return served.installed("python") / "bin/python", "-B", DRIVERS / "confluent.py"


class KafkaPython(cases.Basics, cases.Transactions, cases.ClientCase):
    @staticmethod
    def driver():
        return served.installed("python") / "bin/python", "-B", DRIVERS / "kafka_python.py"


class KafkaJs(cases.Basics, cases.Transactions, cases.ClientCase):
    codecs = ("none", "gzip")  # the others are third-party plugins

    @staticmethod
    def driver():
        os.environ.update(NODE_PATH=str(served.installed("node") / "node_modules"), KAFKAJS_NO_PARTITIONER_WARNING="1")
        return served.program("node"), DRIVERS / "kafkajs.js"


class FranzGo(cases.Basics, cases.Transactions, cases.ClientCase):
    @staticmethod
    def driver():
        return (served.installed("go") / "franz",)
