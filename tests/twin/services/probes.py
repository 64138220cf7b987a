# SPDX-License-Identifier: Apache-2.0
"""Clients and servers in other network namespaces, all driven by one thread."""

import contextlib
import ctypes
import errno
import http.client
import os
import selectors
import socket

from tests.e2e import machine

LIBC = ctypes.CDLL(None, use_errno=True)
KINDS = {"TCP": socket.SOCK_STREAM, "UDP": socket.SOCK_DGRAM}
SILENT, REFUSED = "silent", "refused"
BATCH = 100  # That many datagrams fit a socket's buffer.
QUIET_S = 0.1


class Network:
    """A network namespace; by default that of this process."""

    def __init__(self, path="/proc/self/ns/net"):
        self.own = os.open(path, os.O_RDONLY)
        self.home = os.open("/proc/self/ns/net", os.O_RDONLY)

    @contextlib.contextmanager
    def entered(self):
        if LIBC.setns(self.own, 0) != 0:
            raise SystemExit("setns: " + os.strerror(ctypes.get_errno()))
        try:
            yield
        finally:
            LIBC.setns(self.home, 0)

    def socket(self, address, protocol):
        with self.entered():
            return socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET,
                                 KINDS[protocol])

    def get(self, address, port, path):
        """The response to a plain HTTP request, and its body."""
        with self.entered(), contextlib.closing(
                http.client.HTTPConnection(address, port, machine.TIMEOUT_S)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return response, response.read().decode()


class Prober:
    """The kernel forwards packets as they are sent, and this thread is also every server. So a busy
    machine does not make an answer look like silence."""

    def __init__(self):
        self.selector = selectors.DefaultSelector()

    def serve(self, network, name, address, port):
        """Answer TCP and UDP with "NAME CLIENT_ADDRESS"."""
        for protocol in KINDS:
            server = network.socket(address, protocol)
            server.bind((address, port))
            if protocol == "TCP":
                server.listen(2 * BATCH)
            self.selector.register(server, selectors.EVENT_READ, name)

    @staticmethod
    def answer(server, name):
        with contextlib.suppress(ConnectionError):
            if server.type == socket.SOCK_DGRAM:
                client = server.recvfrom(1)[1]
                server.sendto(f"{name} {client[0]}".encode(), client)
            else:
                connection, client = server.accept()
                with connection:
                    connection.send(f"{name} {client[0]}".encode())

    def probe(self, targets):
        """For each (network, address, port, protocol): the answer, REFUSED or SILENT."""
        return [result for start in range(0, len(targets), BATCH)
                for result in self.probe_batch(targets[start:start + BATCH])]

    def probe_batch(self, targets):
        results, waiting = [SILENT] * len(targets), set()
        with contextlib.ExitStack() as stack:
            for index, (network, address, port, protocol) in enumerate(targets):
                client = stack.enter_context(network.socket(address, protocol))
                client.setblocking(False)
                if client.connect_ex((address, port)) not in (0, errno.EINPROGRESS):
                    results[index] = REFUSED
                    continue
                if protocol == "UDP":
                    with contextlib.suppress(PermissionError):  # A local rule has dropped it.
                        client.send(b"?")
                self.selector.register(client, selectors.EVENT_READ, index)
                waiting.add(client)
            self.collect(waiting, results)
        return results

    def collect(self, waiting, results):
        while waiting and (ready := self.selector.select(QUIET_S)):
            for key, _ in ready:
                if key.fileobj not in waiting:
                    self.answer(key.fileobj, key.data)
                    continue
                try:
                    results[key.data] = key.fileobj.recv(100).decode()
                except OSError:
                    results[key.data] = REFUSED
                waiting.remove(key.fileobj)
                self.selector.unregister(key.fileobj)
        for client in waiting:
            key = self.selector.unregister(client)
            # An ICMPv6 error that arrives during connect() is only recorded. The socket becomes
            # readable a second later, when the retransmitted SYN is rejected too.
            if client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                results[key.data] = REFUSED
