#!/usr/bin/env python3
"""A local HTTP service for webhooks.cc: 10% of its responses are slow and 20% are failures."""
import argparse
import contextlib
import http.server
import random
import time
import urllib.parse


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 256


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self, customer: str, number: str, event: str) -> tuple[int, str]:
        if not event:
            return 400, "the event is empty"
        time.sleep(2 if random.random() < 0.1 else 0.02)
        if random.random() < 0.2:
            return 503, "overloaded"
        return 200, f"{customer} #{number} {event}"

    def do_GET(self) -> None:
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
        status, text = self.respond(query.get("customer", ""), query.get("number", ""), query.get("event", ""))
        body = text.encode()
        self.send_response(status)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("port", type=int)
    with Server(("127.0.0.1", parser.parse_args().port), Handler) as server, contextlib.suppress(KeyboardInterrupt):
        server.serve_forever()
