# A three-node cluster on one machine, to try quorate or to develop against.
# docs/start/install.md says how to build the image and start it.
name: quorate

x-node: &node
  image: localhost/quorate:${QUORATE_TAG:?set it to the tag that docker load printed}
  restart: unless-stopped
  stop_grace_period: 3m
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  environment:
    QUORATE_PEERS: a=a,b=b,c=c
    QUORATE_STORE: file:///var/backups/quorate
    # No TLS: every container on this network and every local user controls the cluster.
    QUORATE_INSECURE: "true"

# Each node takes its name from its host name. Keep the published ports on loopback.
services:
  a:
    <<: *node
    hostname: a
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["data-a:/var/lib/quorate", "store:/var/backups/quorate"]
  b:
    <<: *node
    hostname: b
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["data-b:/var/lib/quorate", "store:/var/backups/quorate"]
  c:
    <<: *node
    hostname: c
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["data-c:/var/lib/quorate", "store:/var/backups/quorate"]

volumes:
  data-a:
  data-b:
  data-c:
  store:
