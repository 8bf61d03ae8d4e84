"""Apicurio Registry, in memory on loopback. Maven fetches it into ~/.cache/weir at the first use."""
import contextlib
import fcntl
import http.client
import os
import pathlib
import shutil
import subprocess
import tarfile
import tempfile
import time

import kafka
import served

VERSION = "2.3.1.Final"
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "weir")
HOME = CACHE / f"apicurio-{VERSION}"
JAR = HOME / f"apicurio-registry-app-{VERSION}-runner.jar"
PATH = "/apis/ccompat/v6"
TIMEOUT = 300


def fetch():
    """Skips the test if Apicurio is not there and cannot be fetched."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / "apicurio.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if JAR.exists():
            return
        maven = shutil.which("mvn") or served.skip("there is no Maven (mvn); scripts/setup --compat installs it")
        with tempfile.TemporaryDirectory(dir=CACHE) as folder:
            done = subprocess.run([maven, "-q", "-B", "dependency:copy", f"-DoutputDirectory={folder}",
                                   f"-Dartifact=io.apicurio:apicurio-registry-app:{VERSION}:tar.gz:all"],
                                  cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
            if done.returncode != 0:
                served.skip(f"Maven could not fetch Apicurio {VERSION}: {done.stdout[-500:]}")
            unpacked = pathlib.Path(folder, "unpacked")
            with tarfile.open(next(pathlib.Path(folder).glob("*.tar.gz"))) as archive:
                archive.extractall(unpacked)
            shutil.rmtree(HOME, ignore_errors=True)
            unpacked.rename(HOME)


def answers(port):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)) as connection:
        try:
            connection.request("GET", f"{PATH}/subjects")
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False


@contextlib.contextmanager
def running():
    """Yields the URL of an empty registry. Its default compatibility level is NONE, and it has no GUIDs."""
    if kafka.JAVA is None:
        served.skip("there is no JRE (java); scripts/setup --compat installs one")
    fetch()
    port, = kafka.free_ports(1)
    with tempfile.TemporaryDirectory(prefix="weir-test-") as folder, open(f"{folder}/output", "w+") as output:
        command = [kafka.JAVA, "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
                   "-Dquarkus.http.host=127.0.0.1", f"-Dquarkus.http.port={port}", "-jar", JAR]
        with subprocess.Popen(command, cwd=folder, stdout=output, stderr=output) as process:
            try:
                deadline = time.monotonic() + TIMEOUT
                while not answers(port):
                    if process.poll() is not None or time.monotonic() > deadline:
                        output.seek(0)
                        raise AssertionError(f"Apicurio did not start\n{output.read()[-4000:]}")
                    time.sleep(0.2)
                yield f"http://127.0.0.1:{port}{PATH}"
            finally:
                process.kill()
