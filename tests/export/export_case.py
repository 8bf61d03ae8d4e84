"""What the tests of `weir export` share."""
import http.server
import json
import os
import pathlib
import subprocess
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "apps"))
import support

MARCH_1 = 1_772_323_200_000  # 2026-03-01T00:00:00Z


def field(value):
    return {"hex": value.hex()} if isinstance(value, bytes) else value


class ExportCase(support.Case):
    def create(self, *arguments, topic="t"):
        self.weir("topic", "create", topic, *arguments)

    def send(self, records, topic="t"):
        """Each record is (key, value) or (key, value, timestamp). A dict is sent as JSON."""
        lines = [json.dumps({"key": field(key), "value": json.dumps(value) if isinstance(value, dict) else field(value),
                             "timestamp": rest[0] if rest else MARCH_1}) for key, value, *rest in records]
        self.weir("produce", topic, "--input-format", "json", stdin="\n".join(lines).encode() + b"\n")

    def redrive(self, *arguments):
        """Returns the number of records that were sent."""
        result = self.weir("dlq", "redrive", "t.export.dlq", "--execute", "-o", "json", *arguments)
        return json.loads(result)["redriven"]

    def start(self, *arguments):
        """Starts an export in the background. Its `errors()` returns what it has written to stderr."""
        self.started = getattr(self, "started", 0) + 1
        path = pathlib.Path(self.folder, f"errors-{self.started}")
        with path.open("wb") as errors:
            process = subprocess.Popen(self.command("weir", "export", *arguments), stdout=subprocess.DEVNULL,
                                       stderr=errors)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        process.errors = lambda: path.read_text(errors="replace")
        return process

    def wait_while_running(self, process, condition):
        support.wait_until(lambda: process.poll() is not None or condition())
        self.assertIsNone(process.poll(), process.errors())

    def stop(self, process):
        process.terminate()
        self.assertEqual(process.wait(support.TIMEOUT), 0, process.errors())

    def registry(self, schemas):
        """Serves {id: (type, text)} on loopback. While its `status` is not 200, it answers with that."""

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                found = schemas.get(int(self.path.split("?")[0].rsplit("/", 1)[1]))
                status = server.status if found or server.status != 200 else 404
                body = json.dumps({"schemaType": found[0], "schema": found[1]} if status == 200 else
                                  {"error_code": 40403 if status == 404 else status, "message": "no"}).encode()
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.status = 200
        server.url = f"http://127.0.0.1:{server.server_port}"
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        self.addCleanup(server.server_close)
        self.addCleanup(thread.join)
        self.addCleanup(server.shutdown)
        return server


os.environ["no_proxy"] = "127.0.0.1"
