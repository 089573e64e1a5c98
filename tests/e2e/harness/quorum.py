# SPDX-License-Identifier: Apache-2.0
"""Reads what servers say to each other on the quorum port, field by field, and says it in the words
of the captures in tests/data/zab. Written from the protocol's description, not from the server's
code: what one of them has wrong the other one does not know."""
import json
import re
from collections import namedtuple

from .rawzk import Cursor

TYPES = {
    1: "REQUEST",
    2: "PROPOSAL",
    3: "ACK",
    4: "COMMIT",
    5: "PING",
    6: "REVALIDATE",
    7: "SYNC",
    8: "INFORM",
    9: "COMMITANDACTIVATE",
    10: "NEWLEADER",
    11: "FOLLOWERINFO",
    12: "UPTODATE",
    13: "DIFF",
    14: "TRUNC",
    15: "SNAP",
    16: "OBSERVERINFO",
    17: "LEADERINFO",
    18: "ACKEPOCH",
    19: "INFORMANDACTIVATE",
    1000: "HANDOVER",
    1001: "LEAVE",
}

# Records as text: field:kind, kinds as in _VALUES.
CREATE_TXN = "path:str data:buf acl:acl ephemeral:bool parentCVersion:int"
CONTAINER_TXN = "path:str data:buf acl:acl parentCVersion:int"
SET_DATA = "path:str data:buf version:int"
TXNS = {
    -11: ("CloseSessionTxn", "paths2Delete:strs"),
    -10: ("CreateSessionTxn", "timeOut:int"),
    -1: ("ErrorTxn", "err:int"),
    1: ("CreateTxn", CREATE_TXN),
    2: ("DeleteTxn", "path:str"),
    5: ("SetDataTxn", SET_DATA),
    7: ("SetACLTxn", "path:str acl:acl version:int"),
    13: ("CheckVersionTxn", "path:str version:int"),
    14: ("MultiTxn", "txns:txns"),
    15: ("CreateTxn", CREATE_TXN),
    16: ("SetDataTxn", SET_DATA),
    19: ("CreateContainerTxn", CONTAINER_TXN),
    20: ("DeleteTxn", "path:str"),
    21: ("CreateTTLTxn", CONTAINER_TXN + " ttl:long"),
}
CREATE_REQUEST = "path:str data:buf acl:acl flags:int"
RECONFIG_REQUEST = "joiningServers:str leavingServers:str newMembers:str curConfigId:long"
REQUESTS = {
    1: ("create", "CreateRequest", CREATE_REQUEST),
    2: ("delete", "DeleteRequest", "path:str version:int"),
    5: ("setData", "SetDataRequest", SET_DATA),
    7: ("setACL", "SetACLRequest", "path:str acl:acl version:int"),
    9: ("sync", "SyncRequest", "path:str"),
    15: ("create2", "CreateRequest", CREATE_REQUEST),
    16: ("reconfig", "ReconfigRequest", RECONFIG_REQUEST),
    19: ("createContainer", "CreateRequest", CREATE_REQUEST),
    21: ("createTTL", "CreateTTLRequest", CREATE_REQUEST + " ttl:long"),
}
LEARNER_INFO = "serverid:long protocolVersion:int configVersion:version"
HEADER = "clientId:hex cxid:int zxid:hex time:hex type:int"

# What stands at the end of the stream behind SNAP: the path "/" and a string.
END_OF_SNAPSHOT = b"\0\0\0\1/\0\0\0\x0aBenWasHere"

Packet = namedtuple("Packet", "kind zxid text data")


def _hex(number):
    return f"{number & (1 << 64) - 1:#x}"


def _version(number):
    return _hex(number) if number else "0"


def _str(text):
    return "null" if text is None else json.dumps(text)


def _acl(acl):
    entries = (f"{{perms={p}, id={{scheme={_str(s)}, id={_str(i)}}}}}" for p, s, i in acl)
    return f"[{', '.join(entries)}]"


def _sub_txn(cursor):
    kind, body = cursor.int(), Cursor(cursor.buf())
    text = f"{{type={kind}, txn={{{_fields(body, TXNS[kind][1])}}}}}"
    assert body.rest() == b""
    return text


_VALUES = {
    "int": lambda c: str(c.int()),
    "long": lambda c: str(c.long()),
    "hex": lambda c: _hex(c.long()),
    "version": lambda c: _version(c.long()),
    "bool": lambda c: str(c.bool()).lower(),
    "str": lambda c: _str(c.str()),
    "buf": lambda c: _buf(c.buf()),
    "acl": lambda c: _acl(c.acl()),
    "strs": lambda c: f"[{', '.join(_str(s) for s in c.vec(c.str))}]",
    "txns": lambda c: f"[{', '.join(c.vec(lambda: _sub_txn(c)))}]",
}


def _buf(data):
    return "null" if data is None else f"hex:{data.hex()}"


def _fields(cursor, record):
    pairs = (field.split(":") for field in record.split())
    return ", ".join(f"{name}={_VALUES[kind](cursor)}" for name, kind in pairs)


def _txn(cursor):
    header = _fields(cursor, HEADER)
    kind = int(header.rpartition("=")[2])
    name, record = TXNS[kind]
    text = f"TxnHeader{{{header}}} {name}{{{_fields(cursor, record)}}} "
    if cursor.at == len(cursor.data):
        return text + "(no digest)"
    return text + f"TxnDigest{{version={cursor.int()}, treeDigest={_hex(cursor.long())}}}"


def _request(cursor):
    session, cxid, op = cursor.long(), cursor.int(), cursor.int()
    head = f"sessionId={_hex(session)} cxid={cxid} op={op}"
    if op == -10:
        return f"{head}(createSession) timeout={cursor.int()}"
    if op == -11:
        return f"{head}(closeSession)"
    if op == 14:
        return f"{head}(multi) body={cursor.rest().hex()}"
    name, record, fields = REQUESTS[op]
    return f"{head}({name}) {record}{{{_fields(cursor, fields)}}}"


def _sessions(cursor):
    entries = []
    while cursor.at < len(cursor.data):
        entries.append(f"{{id={_hex(cursor.long())}, timeout={cursor.int()}}}")
    return f"sessions=[{', '.join(entries)}]"


def _attendance(cursor):
    """Who follows; only our leaders say it, to learners of our kind."""
    entries = []
    while cursor.at < len(cursor.data):
        entries.append(f"{{id={_hex(cursor.long())}, synced={int(cursor.bool())}}}")
    return f"learners=[{', '.join(entries)}]"


def _revalidate(cursor, by_leader):
    session = f"sessionId={_hex(cursor.long())}"
    return session + (f" valid={int(cursor.bool())}" if by_leader else f" timeout={cursor.int()}")


HAS_NO_ID = 4


def _body(kind, cursor, by_leader):
    if kind in ("FOLLOWERINFO", "OBSERVERINFO"):
        info = f"LearnerInfo{{{_fields(cursor, LEARNER_INFO)}}}"
        if cursor.at == len(cursor.data):
            return info
        bits = cursor.int()  # Apache's leaders do not read these fields
        info += f" understands={bits:#x} members={_hex(cursor.long())}"
        return info + (f" origin={_hex(cursor.long())}" if bits & HAS_NO_ID else "")
    if kind == "SNAP":  # only between two zkservers
        return f"shared={_hex(cursor.long())}"
    if kind == "LEADERINFO":
        version = f"protocolVersion={cursor.int():#x}"
        ours = cursor.rest()  # only between two zkservers
        return version + (f" database={_str(ours.decode().strip())}" if ours else "")
    if kind == "ACKEPOCH":
        epoch = f"currentEpoch={cursor.int()}"
        ours = cursor.at < len(cursor.data)  # only between two zkservers
        return epoch + (f" trueEpoch={cursor.int()} trueZxid={_hex(cursor.long())}" if ours else "")
    if kind == "NEWLEADER":
        return f"config={_str(cursor.rest().decode())}"
    if kind == "PING":
        return _attendance(cursor) if by_leader else _sessions(cursor)
    if kind == "REVALIDATE":
        return _revalidate(cursor, by_leader)
    if kind == "REQUEST":
        return _request(cursor)
    if kind == "COMMITANDACTIVATE":
        return f"designatedLeader={cursor.long()}"
    if kind == "INFORMANDACTIVATE":
        return f"designatedLeader={cursor.long()} {_txn(cursor)}"
    if kind in ("HANDOVER", "LEAVE"):  # between servers of our kind
        return cursor.rest().hex()
    assert kind in ("PROPOSAL", "INFORM"), f"{kind} with data"
    return _txn(cursor)


def _read_packet(cursor, by_leader):
    number, zxid, data = cursor.int(), cursor.long(), cursor.buf()
    authinfo = cursor.vec(lambda: (cursor.str(), cursor.str()))
    kind = TYPES[number]
    body = "data=null"
    if data is not None:
        inner = Cursor(data)
        body = _body(kind, inner, by_leader)
        assert inner.rest() == b"", f"bytes behind {kind}: {data.hex()}"
    ids = (f"{{scheme={_str(s)}, id={_str(i)}}}" for s, i in authinfo or ())
    shown = "null" if authinfo is None else f"[{', '.join(ids)}]"
    text = f"{kind} type={number} zxid={_hex(zxid)} {body} authinfo={shown}"
    return Packet(kind, zxid, text, data)


def read_stream(data, by_leader):
    """The packets of one direction of a connection, from its beginning. What stands behind SNAP is
    left out. The last packet may be cut off."""
    packets, cursor = [], Cursor(data)
    while cursor.at < len(data):
        begin = cursor.at
        try:
            packets.append(_read_packet(cursor, by_leader))
        except AssertionError as error:
            if "answer too short" in str(error) and cursor.data is data and _is_cut(data, begin):
                return packets
            raise
        if packets[-1].kind == "SNAP":
            end = data.find(END_OF_SNAPSHOT, cursor.at)
            if end < 0:
                return packets
            cursor.at = end + len(END_OF_SNAPSHOT)
    return packets


def _is_cut(data, begin):
    """Whether the packet that begins there goes on behind the end of data."""
    try:
        cursor = Cursor(data)
        cursor.at = begin + 12
        cursor.buf()
        cursor.vec(lambda: (cursor.str(), cursor.str()))
    except AssertionError:
        return True
    return False


def form_of(text):
    """The text without what is different from one packet to the next: numbers, but for a zxid of
    -1, strings, data; of equal elements of a list only one."""
    text = re.sub(r'"(?:[^"\\]|\\.)*"', "S", text)
    text = re.sub(r"(hex:|body=)[0-9a-f]*", r"\1H", text)
    text = re.sub(r"(?<= zxid=)0xf{16}", "M", text)
    text = re.sub(r"(?<=[=\[])-?(0x[0-9a-f]+|\d+)", "N", text)
    element = r"(\{(?:[^{}]|\{[^{}]*\})*\}|S)"
    return re.sub(rf"\[{element}(?:, \1)*\]", r"[\1]", text)
