"""Command dispatch, the login and SIGTERM handling for the Python drivers; see ../README.md."""

import asyncio
import logging
import os
import signal
import ssl
import sys

stopping = False

ca, key_pair, mechanism, user, secret = (os.getenv("LOGIN_" + name) for name in ("CA", "KEY_PAIR", "MECHANISM", "USER", "SECRET"))


def login(token_provider):
    """Returns the security settings of kafka-python and aiokafka, which have the same names."""
    if not ca:
        return {}
    context = ssl.create_default_context(cafile=ca)
    if key_pair:
        context.load_cert_chain(key_pair)
        return {"security_protocol": "SSL", "ssl_context": context}
    settings = {"security_protocol": "SASL_SSL", "ssl_context": context, "sasl_mechanism": mechanism}
    if mechanism == "OAUTHBEARER":
        return settings | {"sasl_oauth_token_provider": token_provider}
    return settings | {"sasl_plain_username": user, "sasl_plain_password": secret}


def instructions(**actions):
    """Yields the result of the action for each line of standard input, and then acknowledges the line."""
    for line in sys.stdin:
        name, *numbers = line.split()
        yield actions[name](*map(int, numbers))
        print("done")


def execute(**actions):
    for _ in instructions(**actions):
        pass


def isolation(options):
    """Returns the isolation level among the options of consume as a setting of kafka-python and aiokafka."""
    return {"isolation_level": "read_committed"} if "isolation.level=read_committed" in options else {}


def stop(*_):
    global stopping
    stopping = True


def main(commands):
    """Calls the function named by the first argument with the other arguments."""
    logging.basicConfig()
    sys.stdout.reconfigure(line_buffering=True)
    if sys.argv[1] == "consume":
        signal.signal(signal.SIGTERM, stop)
    result = commands[sys.argv[1]](*sys.argv[2:])
    if asyncio.iscoroutine(result):
        asyncio.run(result)
