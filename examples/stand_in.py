#!/usr/bin/env python3
"""Writes a setup that gives a test cluster the users, keys and quorums of a real cluster.

    cloudhsm-cli user list > users.json
    cloudhsm-cli quorum token-sign list-quorum-values > quorum.json   # optional
    cloudhsm-cli key list --verbose --max-items 20000 > alice.json    # as each crypto user
    stand_in.py users.json quorum.json alice.json > setup.txt
    cloudhsm_mgmt_util --dev 2 --setup setup.txt

Key material is new, and every password is password1. See docs/stand-in.md.
"""

from __future__ import annotations

import argparse
import itertools
import json
import re
import shlex
import sys
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Iterator, TypeVar

T = TypeVar("T")

PASSWORD = "password1"
USER_TYPES = {"admin": "CO", "crypto-user": "CU"}
# In the order in which they are set: once `quorum` is above 1, any further change needs approvals.
SERVICES = ("user", "cluster", "quorum")
USER_IDS = "user IDs are not in the listings, so a command that names one fails; give it with --user-id NAME=ID"
# The first admin and the appliance user have the IDs 1 and 2 in every cluster.
FIRST_CREATED_ID = 3
# A user whose real ID is not given gets an ID from here on. No runbook names such an ID, so none reaches that user.
FIRST_UNKNOWN_ID = 1_000_001

# AWS lists this word in place of a value that differs between HSMs.
INCONSISTENT = "inconsistent"
# A label may be that very word, and the other members get notes of their own.
KEPT_IF_INCONSISTENT = ("label", "class", "key-type", "cluster-coverage")

# What the HSMs accept.
USER_NAME = re.compile(r"[A-Za-z0-9_]{1,31}")
KEY_ID = re.compile(r"0x([0-9a-f]{2}){0,128}")
HANDLES = range(6, 2**32)
MAX_LABEL_CHARACTERS = 127
MAX_LABEL_BYTES = 128
MAX_SHARED_USERS = 8
MAX_QUORUM = 8
CURVES = ("prime256v1", "secp224r1", "secp256r1", "secp256k1", "secp384r1", "secp521r1", "ed25519")
ML_DSA_ALGORITHMS = ("ML-DSA-44", "ML-DSA-65", "ML-DSA-87")

# The flags that `key generate-...` can set, by class.
COMMON_FLAGS = ("derive", "destroyable", "modifiable", "wrap-with-trusted")
PUBLIC_FLAGS = ("encrypt", "verify", "wrap")
PRIVATE_FLAGS = ("decrypt", "sign", "unwrap", "extractable")
SETTABLE_FLAGS = {
    "public-key": PUBLIC_FLAGS + COMMON_FLAGS,
    "private-key": PRIVATE_FLAGS + COMMON_FLAGS,
    "secret-key": PUBLIC_FLAGS + PRIVATE_FLAGS + COMMON_FLAGS,
}
HISTORY_FLAGS = ("local", "always-sensitive", "never-extractable")
ALL_FLAGS = SETTABLE_FLAGS["secret-key"] + HISTORY_FLAGS + ("private", "sensitive", "token", "trusted")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", nargs="+", metavar="FILE", help="saved output of cloudhsm-cli")
    parser.add_argument(
        "--user-id",
        action="append",
        default=[],
        metavar="NAME=ID",
        help="a user's ID in the real cluster; if an admin and a crypto user have the name, write CO:NAME or CU:NAME",
    )
    arguments = parser.parse_args()
    listings = Listings()
    for file in arguments.files:
        try:
            listings.read(file)
        except InputError as error:
            sys.exit(f"{parser.prog}: {file}: {error}")

    setup = Setup(listings)
    for assignment in arguments.user_id:
        try:
            setup.assign_id(assignment)
        except InputError as error:
            sys.exit(f"{parser.prog}: --user-id {assignment}: {error}")

    commands = list(setup.lines())
    lines = [f"# A stand-in for a real cluster. Key material is new, and every password is {PASSWORD}."]
    if setup.users_without_id():
        lines.append(f"# The {USER_IDS}.")
        print(f"{parser.prog}: {USER_IDS}", file=sys.stderr)
    for note, subjects in listings.notes.items():
        summary = f"{note}: {len(subjects)}"
        print(f"{parser.prog}: {summary}", file=sys.stderr)
        lines += [f"# {summary}", *(f"#   {subject}" for subject in sorted(subjects))]
    sys.stdout.buffer.write("\n".join([*lines, *commands, ""]).encode())


class InputError(Exception):
    """A file or an option cannot be used."""


@dataclass(frozen=True)
class User:
    name: str
    role: str
    is_approver: bool = False

    def __str__(self) -> str:
        return f"{self.name} ({self.role})"

    def is_first_admin(self) -> bool:
        """Returns whether every cluster starts with this user."""
        return (self.name, self.role) == ("admin", "admin")


@dataclass(frozen=True)
class Key:
    reference: int
    key_class: str
    key_type: str
    size_options: str  # Those of `key generate-...`; empty if the key cannot be generated.
    label: str = ""
    id: str = "0x"
    flags: dict[str, bool] = field(default_factory=dict)
    owner: str = ""
    shared_users: tuple[str, ...] = ()
    quorum_values: tuple[int, int] = (1, 1)  # To manage the key, and to use it.
    check_value: str = ""
    public_value: str = ""  # The end of the modulus or point, which is the same with or without a DER header.

    def __str__(self) -> str:
        return f"0x{self.reference:016x}"


@dataclass
class KeyListing:
    """The pages of one `key list`."""

    file: str
    total: int
    references: set[int]


class Listings:
    """What the files say about the cluster."""

    def __init__(self) -> None:
        self.users: dict[tuple[str, str], User] = {}
        self.keys: dict[int, Key] = {}
        self.quorum_values: dict[str, int] = {}
        self.key_listings: list[KeyListing] = []
        self.notes: dict[str, set[str]] = {}

    def note(self, note: str, subject: object) -> None:
        """Records what the stand-in does not reproduce. The subject is escaped, so it cannot end a comment."""
        self.notes.setdefault(note, set()).add(json.dumps(str(subject))[1:-1])

    def read(self, file: str) -> None:
        # A saved session also has other responses, such as that of `login`.
        listings = [data for data in responses(read_text(file)) if data.keys() & {"users", "matched_keys", "quorum"}]
        if not listings:
            raise InputError("has no response of `user list`, `key list` or `list-quorum-values`")
        for data in listings:
            if "users" in data:
                for row in member(data, "users", list):
                    self.add_user(row)
            elif "matched_keys" in data:
                self.add_page(file, data)
            else:
                for service in SERVICES:
                    self.merge(self.quorum_values, service, member(data, service, int, 1), service)

    def add_user(self, row: object) -> None:
        states = {state: member(row, state, object, []) for state in ("locked", "mfa", "quorum", "cluster-coverage")}
        user = User(user_name(row), member(row, "role", str), is_enabled(states["quorum"]))
        if INCONSISTENT in json.dumps(states) or states["cluster-coverage"] not in ("full", []):
            self.note("users with partial coverage, treated as full", user)
        if states["locked"] in ("true", True):
            self.note("locked users, created unlocked", user)
        if is_enabled(states["mfa"]):
            self.note("users with MFA, created without it", user)
        self.merge(self.users, (user.name, user.role), user, user)

    def add_page(self, file: str, data: dict[str, Any]) -> None:
        references = {self.add_key(row).reference for row in member(data, "matched_keys", list)}
        total = member(data, "total_key_count", int, 0)
        # The token is the number of keys so far. Pages that a script has merged have the first page's counts.
        is_first = str(data.get("next_token")) == str(data.get("returned_key_count")) or len(references) >= total
        earlier = next((listing for listing in reversed(self.key_listings) if listing.total == total), None)
        if earlier and (not is_first or earlier.references <= references):
            earlier.references |= references
        else:
            self.key_listings.append(KeyListing(file, total, references))

    def add_key(self, row: object) -> Key:
        inconsistent = remove_inconsistent(row)
        key = parse_key(row)
        for name in inconsistent:
            self.note("values of keys that differ between HSMs, left out", f"{key} ({name})")
        known = self.keys.get(key.reference, key)
        check_values = {known.check_value, key.check_value} - {""}
        if len(check_values) > 1 or (known.key_type, known.key_class) != (key.key_type, key.key_class):
            raise InputError(f"{key} was listed before with another check value or type; list one cluster, at one time")
        info = member(row, "key-info", dict)
        coverages = [user.get("key-coverage") for user in info.get("key-owners", []) + info.get("shared-users", [])]
        if any(coverage not in ("full", "session", None) for coverage in [info.get("cluster-coverage"), *coverages]):
            self.note("keys with partial coverage, treated as full", key)
        self.merge(self.keys, key.reference, key, key)
        return key

    def merge(self, table: dict[Any, T], name: object, value: T, subject: object) -> None:
        if table.setdefault(name, value) != value:
            self.note("items on which the listings disagree, taken from the first", subject)


def read_text(file: str) -> str:
    try:
        content = Path(file).read_bytes()
    except OSError as error:
        raise InputError(error.strerror) from None
    # This recognizes a byte order mark, and UTF-16 without one. A label with an invalid byte is replaced later.
    encoding = json.detect_encoding(content)
    try:
        text = content.decode(encoding, "surrogateescape")
    except UnicodeError:
        raise InputError(f"is not valid {encoding.upper()}") from None
    if "\0" in text:
        raise InputError("is not text, or has UTF-16 appended to UTF-8")
    return text


def responses(text: str) -> Iterator[dict[str, Any]]:
    """Yields the data of each response, and skips the prompts and commands between them."""
    object_start = re.compile(r'^\{|\{(?=\s*")', re.MULTILINE)
    position = 0
    while match := object_start.search(text, position):
        try:
            response, position = json.JSONDecoder().raw_decode(text, match.start())
        except (ValueError, RecursionError) as error:
            raise InputError(f"invalid JSON: {error}") from None
        if member(response, "error_code", int) != 0:
            raise InputError(f"a command failed: {json.dumps(response.get('data'))}")
        if isinstance(response.get("data"), dict):
            yield response["data"]


def member(parent: object, name: str, kind: type[T], default: T | None = None) -> T:
    """Returns a member of a JSON object, which is required unless it has a default."""
    value = parent.get(name, default) if isinstance(parent, dict) else None
    if value is None or not isinstance(value, kind) or (kind is int and isinstance(value, bool)):
        raise InputError(f'"{name}" is missing or has the wrong type, in {json.dumps(parent)[:60]}')
    return value


def user_name(user: object) -> str:
    name = member(user, "username", str)
    return name.lower() if name.isascii() else name


def is_enabled(strategies: object) -> bool:
    return isinstance(strategies, list) and any(member(it, "status", str) == "enabled" for it in strategies)


def remove_inconsistent(parent: object) -> list[str]:
    """Removes the members of a key, at any depth, that differ between HSMs. Returns their names."""
    if not isinstance(parent, dict):
        return []
    names = [name for name, value in parent.items() if value == INCONSISTENT and name not in KEPT_IF_INCONSISTENT]
    for name in names:
        del parent[name]
    return names + [name for value in parent.values() for name in remove_inconsistent(value)]


def parse_key(row: object) -> Key:
    reference = member(row, "key-reference", str)
    if not isinstance(row, dict) or "key-info" not in row:
        raise InputError("a key has no key-info; run `key list --verbose` as a crypto user")
    info, attributes = member(row, "key-info", dict), member(row, "attributes", dict)
    owners = [user_name(user) for user in member(info, "key-owners", list, [])]
    quorum = member(info, "key-quorum-values", dict, {})
    manage, use = (max(member(quorum, f"{it}-key-quorum-value", int, 1), 1) for it in ("manage", "use"))
    return Key(
        reference=hexadecimal(reference),
        key_class=member(attributes, "class", str),
        key_type=member(attributes, "key-type", str),
        size_options=size_options(attributes),
        label=member(attributes, "label", str),
        id=member(attributes, "id", str, "").lower() or "0x",
        flags={name: member(attributes, name, bool) for name in ALL_FLAGS if name in attributes},
        owner=min(owners, default=""),
        shared_users=tuple(sorted({user_name(user) for user in member(info, "shared-users", list, [])})),
        quorum_values=(manage, use),
        check_value=member(attributes, "check-value", str, "").lower(),
        public_value=(member(attributes, "modulus", str, "") or member(attributes, "ec-point", str, ""))[-56:].lower(),
    )


def hexadecimal(text: str) -> int:
    if not re.fullmatch(r"0x[0-9a-fA-F]+", text):
        raise InputError(f"{json.dumps(text)} is not a hexadecimal number")
    return int(text, 16)


def size_options(attributes: dict[str, Any]) -> str:
    key_type, key_class = attributes["key-type"], attributes["class"]
    if key_class == "secret-key":
        length = member(attributes, "key-length-bytes", int, 0)
        if (key_type == "aes" and length in (16, 24, 32)) or (key_type == "generic-secret" and 1 <= length <= 3584):
            return f"--key-length-bytes {length}"
    elif key_class in ("public-key", "private-key"):
        if key_type == "rsa":
            bits = member(attributes, "modulus-size-bits", int, 0)
            exponent = hexadecimal(member(attributes, "public-exponent", str, "0x010001"))
            if bits in range(2048, 4097, 256) and exponent in range(65537, 2**31, 2):
                return f"--modulus-size-bits {bits} --public-exponent {exponent}"
        if key_type == "ec" and attributes.get("curve") in CURVES:
            return f"--curve {attributes['curve'].replace('prime256v1', 'secp256r1')}"
        if key_type == "ml-dsa" and attributes.get("mldsa-algorithm") in ML_DSA_ALGORITHMS:
            return f"--mldsa-algorithm {attributes['mldsa-algorithm']}"
    return ""


class Setup:
    """The commands that rebuild a cluster. Whatever the HSMs would refuse is first changed or left out, with a note."""

    def __init__(self, listings: Listings) -> None:
        self.note = listings.note
        self.quorum_values = listings.quorum_values
        self.users = {(user.name, user.role): user for user in listings.users.values() if self.can_create(user)}
        self.spare_handles = (handle for handle in reversed(HANDLES) if handle not in listings.keys)
        self.keys = [self.adapt(key) for _, key in sorted(listings.keys.items()) if self.can_generate(key)]
        for listing in listings.key_listings:
            if len(listing.references) < listing.total:
                count = f"{len(listing.references)} of {listing.total}"
                self.note("listings with fewer keys than their total (use --max-items)", f"{listing.file} ({count})")
        if not any(role == "admin" for _, role in self.users):
            self.add_unlisted(User("admin", "admin"))
        self.admins = [name for name, role in self.users if role == "admin"]
        self.real_ids: dict[int, User] = {}

    def assign_id(self, assignment: str) -> None:
        """Gives a user the ID in a text such as `bob=9` or `CU:bob=9`."""
        match = re.fullmatch(r"(?:(CO|CU):)?([^=]+)=([0-9]{1,9})", assignment)
        if not match:
            raise InputError("the form is NAME=ID, CO:NAME=ID or CU:NAME=ID")
        user_type, name, user_id = match[1], match[2].lower(), int(match[3])
        named = [user for user in self.users.values() if user.name == name]
        named = [user for user in named if user_type in (None, USER_TYPES[user.role])]
        if len(named) != 1:
            raise InputError(f"write CO:{name} or CU:{name}" if named else "the listings have no such user")
        user = named[0]
        if user.is_first_admin():
            if user_id != 1:
                raise InputError("the admin with this name always has the ID 1")
        elif user_id not in range(FIRST_CREATED_ID, FIRST_UNKNOWN_ID):
            raise InputError(f"the ID must be from {FIRST_CREATED_ID} to {FIRST_UNKNOWN_ID - 1}")
        elif user_id in self.real_ids or user in self.real_ids.values():
            raise InputError("the user or the ID is given twice")
        else:
            self.real_ids[user_id] = user

    def users_without_id(self) -> list[User]:
        with_id = set(self.real_ids.values())
        return [user for user in self.users.values() if not user.is_first_admin() and user not in with_id]

    def add_unlisted(self, user: User) -> None:
        self.note("users that are not in the user list, added", user)
        self.users[user.name, user.role] = user

    def can_create(self, user: User) -> bool:
        if (user.name, user.role) == ("app_user", "internal(APPLIANCE_USER)"):
            return False  # Every HSM has this user.
        if user.role not in USER_TYPES:
            self.note("users with an unknown role or without activation, left out", user)
        elif not USER_NAME.fullmatch(user.name):
            self.note("users with an invalid name, left out", user)
        else:
            return True
        return False

    def can_generate(self, key: Key) -> bool:
        if not key.flags.get("token", True):
            self.note("session keys, left out", key)
        elif not key.size_options:
            self.note("keys of a type or size that cannot be generated, left out", f"{key} ({key.key_type})")
        elif not USER_NAME.fullmatch(key.owner):
            self.note("keys without a valid owner, left out", key)
        else:
            return True
        return False

    def adapt(self, key: Key) -> Key:
        """Returns the most similar key that a setup can generate."""
        label = re.sub("[\0\n\r\ud800-\udfff]", "?", key.label)[:MAX_LABEL_CHARACTERS]
        label = label.encode()[:MAX_LABEL_BYTES].decode(errors="ignore")
        shared = [name for name in key.shared_users if USER_NAME.fullmatch(name) and name != key.owner]
        shared = [] if key.key_class == "public-key" else shared[:MAX_SHARED_USERS]
        # A key has both quorum values or neither.
        quorum = min(max(key.quorum_values), len(shared) + 1, MAX_QUORUM)
        manage, use = (min(max(value, 2), quorum) for value in key.quorum_values)
        new = replace(
            key,
            reference=key.reference if key.reference in HANDLES else next(self.spare_handles),
            label=label,
            id=key.id if KEY_ID.fullmatch(key.id) else "0x",
            shared_users=tuple(shared),
            quorum_values=(manage, use),
        )
        for name in ("reference", "label", "id", "shared_users", "quorum_values"):
            if getattr(new, name) != getattr(key, name):
                self.note(f"keys whose {name.replace('_', ' ')} a setup cannot express, replaced", key)
        for name, value in fixed_flags(key).items():
            if key.flags.get(name, value) != value:
                kind = "history flags" if name in HISTORY_FLAGS else f"{name} flag"
                self.note(f"keys whose {kind} a generated key cannot have, reset", key)
        for name in (key.owner, *shared):
            if (name, "crypto-user") not in self.users:
                self.add_unlisted(User(name, "crypto-user"))
        return new

    def lines(self) -> Iterator[str]:
        yield from ("", "# Users", login("CO", "admin"))
        # An HSM's user IDs only ascend.
        for user_id, user in [*sorted(self.real_ids.items()), *enumerate(self.users_without_id(), FIRST_UNKNOWN_ID)]:
            yield f"#! next user {user_id}"
            yield f"createUser {USER_TYPES[user.role]} {user.name} {PASSWORD}"
        for user in self.users.values():
            if user.is_approver:
                yield from registration(USER_TYPES[user.role], user.name)
        groups = list(generated_together(self.keys))
        # A lone half comes first, while a cluster near its quota still has room for the other.
        groups.sort(key=lambda keys: (not is_lone_half(keys), keys[0].owner, keys[0].reference))
        for owner, owned in itertools.groupby(groups, lambda keys: keys[0].owner):
            yield from ("", f"# Keys of {owner}", login("CU", owner))
            for keys in owned:
                yield from self.generation(keys)
        yield from ("", "# What only an admin can do", login("CO", self.admins[0]))
        if "admin" not in self.admins:
            yield "deleteUser CO admin"
        for keys in groups:
            yield from self.trust(keys)
        yield from self.admin_quorums()

    def generation(self, keys: list[Key]) -> Iterator[str]:
        if is_lone_half(keys):
            half = keys[0]
            is_public = half.key_class == "public-key"
            other_class = "private-key" if is_public else "public-key"
            spare = Key(next(self.spare_handles), other_class, half.key_type, half.size_options)
            yield from self.generation([half, spare] if is_public else [spare, half])
            yield f"key delete --filter key-reference={spare}"
            return
        key = keys[-1]
        kind, private = ("symmetric", "") if len(keys) == 1 else ("asymmetric-pair", "private-")
        words = [f"key generate-{kind} {key.key_type}", *map(attribute_options, keys), key.size_options]
        if key.shared_users:
            words += ["--share-crypto-users", *key.shared_users]
        for service, value in zip(("manage", "use"), key.quorum_values):
            if value > 1:
                words.append(f"--{service}-{private}key-quorum-value {value}")
        yield f"#! next key {' '.join(map(str, keys))}"
        yield " ".join(words)

    def trust(self, keys: list[Key]) -> Iterator[str]:
        for key in keys:
            if key.flags.get("trusted"):
                yield f"key set-attribute --filter key-reference={key} --name trusted --value true"
                # The HSMs also guard the other half, if it could decrypt what this one encrypts.
                for related in [key] if key.key_type == "ml-dsa" else keys:
                    if not related.flags.get("wrap-with-trusted"):
                        self.note("trusted keys and their other halves, also wrap-with-trusted", related)

    def admin_quorums(self) -> Iterator[str]:
        values = {name: min(value, len(self.admins), MAX_QUORUM) for name, value in self.quorum_values.items()}
        if values.get("quorum", 1) > 1:
            values["quorum"] = max(values.values())
        for service, value in values.items():
            if value != self.quorum_values[service]:
                self.note("quorum values that the HSMs would refuse, replaced", service)
            if value > 1:
                yield f"quorum token-sign set-quorum-value --service {service} --value {value}"


def fixed_flags(key: Key) -> dict[str, bool]:
    """Returns the flags that a generated key has, whatever its options say."""
    is_public = key.key_class == "public-key"
    flags = dict.fromkeys(PUBLIC_FLAGS + PRIVATE_FLAGS, False)
    flags.update({"extractable": True, "private": True, "sensitive": not is_public})
    flags.update({"local": True, "always-sensitive": not is_public})
    flags["never-extractable"] = not is_public and not key.flags.get("extractable", True)
    return {name: value for name, value in flags.items() if name not in SETTABLE_FLAGS[key.key_class]}


def generated_together(keys: list[Key]) -> Iterator[list[Key]]:
    """Yields each pair, with its public key first, and each other key alone."""
    remaining = {key.reference: key for key in keys}
    # A check value has only three bytes, so it is the second choice.
    for trait in ("public_value", "check_value"):
        halves: dict[object, dict[str, Key]] = {}
        for key in remaining.values():
            if getattr(key, trait):
                halves.setdefault((key.owner, key.size_options, getattr(key, trait)), {}).setdefault(key.key_class, key)
        for found in halves.values():
            if "public-key" in found and "private-key" in found:
                yield [remaining.pop(found[half].reference) for half in ("public-key", "private-key")]
    yield from ([key] for key in remaining.values())


def is_lone_half(keys: list[Key]) -> bool:
    return len(keys) == 1 and keys[0].key_class != "secret-key"


def attribute_options(key: Key) -> str:
    prefix = {"public-key": "public-", "private-key": "private-"}.get(key.key_class, "")
    flags = [f"{name}={json.dumps(key.flags[name])}" for name in SETTABLE_FLAGS[key.key_class] if name in key.flags]
    # With the equals sign, a label that begins with a dash is not an option.
    return " ".join([f"--{prefix}label={shlex.quote(key.label)} --{prefix}attributes id={key.id}", *flags])


def login(user_type: str, name: str) -> str:
    return f"loginHSM {user_type} {name} {PASSWORD}"


def registration(user_type: str, name: str) -> list[str]:
    file = f"stand-in-{name}"
    return [
        login(user_type, name),
        f"#! sign --officer {name} --public-key {file}.pub {file}.token",
        f"registerQuorumPubKey {user_type} {name} {file}.token {file}.token.sig {file}.pub",
    ]


if __name__ == "__main__":
    main()
