"""An asyncio client that nobody closes keeps no connection."""

import asyncio
from unittest.mock import patch

import troupe
from both_ways import LONG_S, Asyncio


class OpenExchangesTest(Asyncio):
    async def socket_of(self, client):
        await client.ask(self.desk, "Note", timeout=LONG_S)
        return client._exchanges.main()._link.connection.socket

    def test_closes_with_the_last_reference(self):
        socket = self.done(self.socket_of(troupe.AsyncClient(self.address)))
        self.done(asyncio.sleep(0))
        self.assertTrue(socket.closed)

    def test_closes_the_connections_of_closed_loops(self):
        client = troupe.AsyncClient(self.address)
        first, second = [asyncio.run(self.socket_of(one)) for one in (client, client)]
        self.assertTrue(first.closed)
        del client
        self.assertTrue(second.closed)

    def test_a_stream_outlives_its_client(self):
        self.enterContext(patch.object(troupe.connection, "SILENT_S", LONG_S))
        draw = (self.desk, "Draw", {"count": 600}, LONG_S)
        stream = self.done(troupe.AsyncClient(self.address).ask(*draw))
        self.assertEqual(len(self.all_of(stream)), 600)
