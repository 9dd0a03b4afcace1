"""An HTTP proxy on loopback. It connects only to its one server, whatever a request names."""

import base64
import contextlib
import http.client
import http.server
import select
import socket
import ssl
import threading

from harness import WAIT_SECONDS


class Proxy(http.server.ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self, goal_port: int, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", 0), ProxyRequest)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.goal = "127.0.0.1", goal_port
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        #: The required USER:PASSWORD.
        self.login: bytes | None = None
        #: The statuses with which the next requests fail.
        self.failures: list[int] = []
        self.methods: list[str] = []
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()


class ProxyRequest(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Proxy

    def answer(self) -> None:
        self.server.methods.append(self.command)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        login = self.server.login and f"Basic {base64.b64encode(self.server.login).decode()}"
        if self.headers["Proxy-Authorization"] != login:
            self.reply(407)
        elif self.server.failures:
            self.reply(self.server.failures.pop())
        elif self.command == "CONNECT":
            self.tunnel()
        else:
            fields = {n: v for n, v in self.headers.items() if not n.startswith("Proxy-")}
            with contextlib.closing(http.client.HTTPConnection(*self.server.goal)) as goal:
                goal.request(self.command, "/" + self.path.split("/", 3)[3], body, fields)
                response = goal.getresponse()
                self.reply(response.status, response.read())

    do_GET = do_PUT = do_DELETE = do_CONNECT = answer

    def reply(self, status: int, content: bytes = b"") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def tunnel(self) -> None:
        self.close_connection = True
        with socket.create_connection(self.server.goal) as goal, contextlib.suppress(OSError):
            self.reply(200)
            other = {goal: self.connection, self.connection: goal}
            while ready := select.select(list(other), [], [], WAIT_SECONDS)[0]:
                if not (data := ready[0].recv(1 << 16)):
                    return
                other[ready[0]].sendall(data)

    def log_message(self, *_: object) -> None:
        pass
