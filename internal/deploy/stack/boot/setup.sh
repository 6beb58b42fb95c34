#!/bin/bash
# setup: all that a new machine does until its agent runs. When it fails,
# CloudFormation hears of it at once instead of waiting for its time limit.
set -euo pipefail
. /etc/quorate/setup.conf
here=/usr/local/lib/quorate
log=/var/log/quorate-setup.log

step() { echo "setup: $1"; }

failed() {
  trap - ERR
  set +e
  local why token id unique asg
  # A signal has no reason, but the stack's events show its ID, of 64 characters at most.
  why=$(grep . "$log" | tail -n 1)
  why=$(echo "$(sed -n 's/^setup: //p' "$log" | tail -n 1): ${why##*: }" | tr -cd ' -~' | cut -c 1-64)
  token=$(curl -fsS -m 5 -X PUT -H 'X-aws-ec2-metadata-token-ttl-seconds: 60' http://169.254.169.254/latest/api/token)
  id=$(curl -fsS -m 5 -H "X-aws-ec2-metadata-token: $token" http://169.254.169.254/latest/meta-data/instance-id)
  # The rollback deletes this machine, and keeps the bucket.
  timeout 60 aws s3 cp --only-show-errors --region "$LOG_REGION" "$log" "$LOG_URL/$id.log"
  # Only the signal with the instance's ID is sure to count.
  for unique in "$why" "$id"; do
    aws cloudformation signal-resource --stack-name "$STACK" --logical-resource-id "$GROUP" --unique-id "$unique" --status FAILURE
  done
  asg=$(aws autoscaling describe-auto-scaling-instances --instance-ids "$id" --query 'AutoScalingInstances[0].AutoScalingGroupName' --output text)
  aws autoscaling complete-lifecycle-action --auto-scaling-group-name "$asg" --lifecycle-hook-name launching --instance-id "$id" --lifecycle-action-result ABANDON
  exit 1
}

# started fails if the agent or its etcd keeps exiting, for over a minute: a new role or firewall rule
# can take a while to work. A machine that is only slow is left to the launch hook's time limit.
started() {
  local exits most down=0
  for _ in $(seq 300); do
    if curl -fs -m 2 -o /dev/null "$HEALTH_URL"; then return; fi
    exits=$(journalctl -q -o cat -u quorate.service | sed -En 's/.*msg="etcd exited".* last_error="?(.*[^"])"? log=.*/\1/p')
    # The agent may stop starting etcd, so after five exits this counts the time for which etcd is down.
    if [ "$(wc -l <<<"$exits")" -ge 5 ] && ! (: </dev/tcp/127.0.0.1/2380) 2>/dev/null && ((++down > 30)); then
      step etcd
      echo "$exits"
      return 1
    fi
    # After exit code 2, the unit waits 15 s instead of 2 s.
    most=30
    if [ "$(systemctl show -P ExecMainStatus quorate.service)" = 2 ]; then most=7; fi
    if [ "$(systemctl show -P NRestarts quorate.service)" -ge $most ]; then
      journalctl -q -o cat -n 50 -u quorate.service -t quorate -t docker
      return 1
    fi
    sleep 2
  done
}

main() {
  # The minimal images lack Session Manager. The cluster runs without it.
  rpm -q --quiet amazon-ssm-agent || { dnf install -y -q amazon-ssm-agent && systemctl enable --now amazon-ssm-agent; } ||
    echo "quorate: could not install amazon-ssm-agent, so Session Manager cannot reach this machine" >&2
  step user
  id -u quorate >/dev/null 2>&1 || useradd --system --uid 2379 --user-group -K SYS_UID_MAX=2379 -K SYS_GID_MIN=2379 -K SYS_GID_MAX=2379 -M -d /var/lib/quorate -s /sbin/nologin quorate
  step "data volume"
  "$here/volume"
  chown quorate: /var/lib/quorate
  chmod 0700 /var/lib/quorate
  step "download quorate"
  if [ -n "$IMAGE" ]; then
    dnf install -y -q docker
    systemctl enable --now docker
    docker pull -q "$IMAGE"
  else
    "$here/fetch" "$BINARY_URL" "$BINARY_SHA256" /usr/local/bin/quorate
  fi
  step "run quorate"
  /usr/local/bin/quorate version
  # sudo's path may lack /usr/local.
  ln -sf /usr/local/sbin/quorate /usr/bin/
  if [ -n "$ETCD_URL" ]; then
    step "download etcd"
    "$here/fetch" "$ETCD_URL" "$ETCD_SHA256" /var/tmp/etcd.tar.gz
    mkdir -p /opt/etcd
    tar -xzf /var/tmp/etcd.tar.gz --strip-components=1 --no-same-owner -C /opt/etcd
    rm /var/tmp/etcd.tar.gz
  fi
  systemctl daemon-reload
  if [ -n "$TLS_PATH" ]; then
    step "read the CAs"
    "$here/certify"
    systemctl enable quorate-certify.service # for the next boots
    systemctl enable --now quorate-certify.timer
  fi
  if [ -n "$BACKUP_KEYS" ]; then
    step "read the backup keys"
    "$here/keys"
  fi
  step agent
  systemctl enable --now quorate.service
  started
}

trap failed ERR
main 2>&1 | tee "$log"
