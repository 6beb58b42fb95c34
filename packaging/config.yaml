# quorate's configuration. Each key is a flag of `quorate run` without the leading
# dashes; `quorate run --help-all` lists them all. Set `store` and `keys`. Then set
# `peers` to run etcd, or `backup-only` to back up an etcd that something else runs.
#
# Every user can read this file. Put credentials in /etc/quorate/environment.

# Only back up the etcd on this machine. The service must run as that etcd's user;
# see `quorate manual setup`.
#backup-only: true

# The cluster's name, the same on every node. The backups are stored under it.
#cluster: production

# This node's name in `peers`. Default: the host name.
#name: a

# The nodes of the cluster: a list, or a discovery provider such as aws-asg://GROUP.
#peers: a=10.0.0.1,b=10.0.0.2,c=10.0.0.3

# The number of voting members. Default: 3, but an adopted cluster keeps its number.
#size: 3

# The object store for the ledger and backups. With `none` there are no backups.
#store: s3://my-bucket?region=eu-central-1

# Mutual TLS on every port, and encrypted, signed backups. Run `quorate keygen keys`
# on your own machine, keep that directory, and copy it here for the user quorate.
# For your own CA, see `quorate manual tls`.
#keys: /etc/quorate/keys
