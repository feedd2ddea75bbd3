"""Prints what cloud-init reads from an extracted config drive. Usage: read-config-drive.py DIRECTORY MAC..."""

import base64
import json
import sys

from cloudinit.net import eni
from cloudinit.sources import normalize_pubkey_data
from cloudinit.sources.DataSourceConfigDrive import read_config_drive
from cloudinit.sources.helpers.openstack import convert_net_json

directory, *macs = sys.argv[1:]
drive = read_config_drive(directory)
names = {mac: f"eth{index}" for index, mac in enumerate(macs)}
result = {
    "metadata": drive["metadata"],
    "sshKeys": normalize_pubkey_data(drive["metadata"].get("public_keys")),
    "userData": base64.b64encode(drive["userdata"] or b"").decode(),
    "network": convert_net_json(drive["networkdata"], known_macs=names)["config"],
    "legacyNetwork": eni.convert_eni_data(drive["network_config"])["config"],
}
json.dump(result, sys.stdout)
