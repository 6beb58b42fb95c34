AWSTemplateFormatVersion: "2010-09-09"
Description: An etcd cluster managed by quorate.
Parameters:
  Image:
    Type: AWS::SSM::Parameter::Value<AWS::EC2::Image::Id>
    Description: Image of the machines.
    Default: /aws/service/ami-amazon-linux-latest/al2023-ami-kernel-default-arm64
Resources:
  AgentRule10x1x0x0m24:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      CidrIp: 10.1.0.0/24
      Description: metrics, status page and agent API
      FromPort: 2378
      GroupId:
        Fn::GetAtt:
          - MachinesFirewall
          - GroupId
      IpProtocol: tcp
      ToPort: 2378
  BackupAlarm:
    Type: AWS::CloudWatch::Alarm
    DependsOn:
      - Group
    Properties:
      AlarmActions:
        - Ref: Topic
      AlarmDescription: 'etcd cluster etcd: the newest full snapshot is older than three backup intervals, or its age is not reported.'
      ComparisonOperator: GreaterThanThreshold
      DatapointsToAlarm: 5
      Dimensions:
        - Name: Cluster
          Value: etcd
      EvaluationPeriods: 5
      MetricName: BackupAge
      Namespace: quorate
      OKActions:
        - Ref: Topic
      Period: 60
      Statistic: Maximum
      Threshold: 10800
      TreatMissingData: breaching
  Balancer:
    Type: AWS::ElasticLoadBalancingV2::LoadBalancer
    Properties:
      LoadBalancerAttributes:
        - Key: load_balancing.cross_zone.enabled
          Value: "true"
      Scheme: internal
      SecurityGroups:
        - Fn::GetAtt:
            - BalancerFirewall
            - GroupId
      Subnets:
        - Ref: Subnet1
        - Ref: Subnet2
        - Ref: Subnet3
      Tags:
        - Key: Name
          Value: etcd
      Type: network
  BalancerClientRule10x0x0x0m8:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      CidrIp: 10.0.0.0/8
      Description: clients
      FromPort: 2379
      GroupId:
        Fn::GetAtt:
          - BalancerFirewall
          - GroupId
      IpProtocol: tcp
      ToPort: 2379
  BalancerClientRule2001ydb8yym32:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      CidrIpv6: 2001:db8::/32
      Description: clients
      FromPort: 2379
      GroupId:
        Fn::GetAtt:
          - BalancerFirewall
          - GroupId
      IpProtocol: tcp
      ToPort: 2379
  BalancerFirewall:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: Load balancer of an etcd cluster.
      SecurityGroupEgress:
        - Description: machines
          DestinationSecurityGroupId:
            Fn::GetAtt:
              - MachinesFirewall
              - GroupId
          FromPort: 2379
          IpProtocol: tcp
          ToPort: 2379
        - Description: machines
          DestinationSecurityGroupId:
            Fn::GetAtt:
              - MachinesFirewall
              - GroupId
          FromPort: 2377
          IpProtocol: tcp
          ToPort: 2377
      Tags:
        - Key: Name
          Value: etcd
      VpcId:
        Ref: Vpc
  BalancerRule:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      Description: clients by the load balancer
      FromPort: 2379
      GroupId:
        Fn::GetAtt:
          - MachinesFirewall
          - GroupId
      IpProtocol: tcp
      SourceSecurityGroupId:
        Fn::GetAtt:
          - BalancerFirewall
          - GroupId
      ToPort: 2379
  BlockedAlarm:
    Type: AWS::CloudWatch::Alarm
    DependsOn:
      - Group
    Properties:
      AlarmActions:
        - Ref: Topic
      AlarmDescription: 'etcd cluster etcd: there is no quorum, and impaired instances may hold the newest writes. Try to reboot them. To give up their disks instead, run `aws ssm start-session --target ID` for a working instance, then `sudo /usr/local/bin/quoratectl recover --lost IMPAIRED_ID,...`. It shows what would be lost before it asks. `sudo /usr/local/bin/quoratectl explain` names the impaired instances.'
      ComparisonOperator: GreaterThanThreshold
      DatapointsToAlarm: 2
      Dimensions:
        - Name: Cluster
          Value: etcd
      EvaluationPeriods: 2
      MetricName: RecoveryBlocked
      Namespace: quorate
      OKActions:
        - Ref: Topic
      Period: 60
      Statistic: Maximum
      Threshold: 0
      TreatMissingData: notBreaching
  Bucket:
    Type: AWS::S3::Bucket
    DeletionPolicy: Retain
    UpdateReplacePolicy: Retain
    Properties:
      BucketEncryption:
        ServerSideEncryptionConfiguration:
          - ServerSideEncryptionByDefault:
              SSEAlgorithm: AES256
      LifecycleConfiguration:
        Rules:
          - Id: deleted
            NoncurrentVersionExpiration:
              NoncurrentDays: 30
            Status: Enabled
          - AbortIncompleteMultipartUpload:
              DaysAfterInitiation: 2
            ExpiredObjectDeleteMarker: true
            Id: leftovers
            Status: Enabled
      OwnershipControls:
        Rules:
          - ObjectOwnership: BucketOwnerEnforced
      PublicAccessBlockConfiguration:
        BlockPublicAcls: true
        BlockPublicPolicy: true
        IgnorePublicAcls: true
        RestrictPublicBuckets: true
      Tags:
        - Key: Name
          Value: etcd
      VersioningConfiguration:
        Status: Enabled
  BucketRules:
    Type: AWS::S3::BucketPolicy
    DeletionPolicy: Retain
    UpdateReplacePolicy: Retain
    Properties:
      Bucket:
        Ref: Bucket
      PolicyDocument:
        Statement:
          - Action: s3:*
            Condition:
              Bool:
                aws:SecureTransport: "false"
            Effect: Deny
            Principal: '*'
            Resource:
              - Fn::GetAtt:
                  - Bucket
                  - Arn
              - Fn::Sub: ${Bucket.Arn}/*
            Sid: EncryptedConnectionsOnly
        Version: "2012-10-17"
  CertificateAlarm:
    Type: AWS::CloudWatch::Alarm
    DependsOn:
      - Group
    Properties:
      AlarmActions:
        - Ref: Topic
      AlarmDescription: 'etcd cluster etcd: a machine''s certificate expires soon or is unusable, and must be renewed.'
      ComparisonOperator: GreaterThanThreshold
      DatapointsToAlarm: 5
      Dimensions:
        - Name: Cluster
          Value: etcd
      EvaluationPeriods: 5
      MetricName: Unrenewed
      Namespace: quorate
      OKActions:
        - Ref: Topic
      Period: 60
      Statistic: Maximum
      Threshold: 0
      TreatMissingData: missing
  ClientRule10x0x0x0m8:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      CidrIp: 10.0.0.0/8
      Description: clients that know the members
      FromPort: 2379
      GroupId:
        Fn::GetAtt:
          - MachinesFirewall
          - GroupId
      IpProtocol: tcp
      ToPort: 2379
  ClientRule2001ydb8yym32:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      CidrIpv6: 2001:db8::/32
      Description: clients that know the members
      FromPort: 2379
      GroupId:
        Fn::GetAtt:
          - MachinesFirewall
          - GroupId
      IpProtocol: tcp
      ToPort: 2379
  DamagedAlarm:
    Type: AWS::CloudWatch::Alarm
    DependsOn:
      - Group
    Properties:
      AlarmActions:
        - Ref: Topic
      AlarmDescription: 'etcd cluster etcd: a stored backup is damaged, and no newer backup has passed a restore test yet.'
      ComparisonOperator: GreaterThanThreshold
      DatapointsToAlarm: 1
      Dimensions:
        - Name: Cluster
          Value: etcd
      EvaluationPeriods: 1
      MetricName: BackupDamaged
      Namespace: quorate
      OKActions:
        - Ref: Topic
      Period: 60
      Statistic: Maximum
      Threshold: 0
      TreatMissingData: missing
  DeadLetters:
    Type: AWS::SQS::Queue
    Properties:
      MessageRetentionPeriod: 1209600
      SqsManagedSseEnabled: true
  DefaultRoute:
    Type: AWS::EC2::Route
    DependsOn:
      - GatewayAttachment
    Properties:
      DestinationCidrBlock: 0.0.0.0/0
      GatewayId:
        Ref: Gateway
      RouteTableId:
        Ref: Routes
  Gateway:
    Type: AWS::EC2::InternetGateway
    Properties:
      Tags:
        - Key: Name
          Value: etcd
  GatewayAttachment:
    Type: AWS::EC2::VPCGatewayAttachment
    Properties:
      InternetGatewayId:
        Ref: Gateway
      VpcId:
        Ref: Vpc
  Group:
    Type: AWS::AutoScaling::AutoScalingGroup
    DependsOn:
      - MembersRule
      - MembersEgress
      - HealthRule
      - BalancerRule
      - QueueRules
      - Listener
      - DefaultRoute
      - StoreEndpoint
      - Subnet1Routes
      - Subnet2Routes
      - Subnet3Routes
    CreationPolicy:
      ResourceSignal:
        Count: 3
        Timeout: PT30M
    UpdatePolicy:
      AutoScalingRollingUpdate:
        MaxBatchSize: 1
        MinInstancesInService: 3
        PauseTime: PT30M
        SuspendProcesses:
          - AZRebalance
          - AlarmNotification
          - HealthCheck
          - ReplaceUnhealthy
          - ScheduledActions
        WaitOnResourceSignals: true
    Properties:
      DefaultInstanceWarmup: 300
      DesiredCapacity: "3"
      HealthCheckType: EC2
      InstanceMaintenancePolicy:
        MaxHealthyPercentage: 134
        MinHealthyPercentage: 100
      LaunchTemplate:
        LaunchTemplateId:
          Ref: Launch
        Version:
          Fn::GetAtt:
            - Launch
            - LatestVersionNumber
      LifecycleHookSpecificationList:
        - DefaultResult: ABANDON
          HeartbeatTimeout: 1800
          LifecycleHookName: launching
          LifecycleTransition: autoscaling:EC2_INSTANCE_LAUNCHING
          NotificationTargetARN:
            Fn::GetAtt:
              - Queue
              - Arn
          RoleARN:
            Fn::GetAtt:
              - HooksRole
              - Arn
        - DefaultResult: CONTINUE
          HeartbeatTimeout: 600
          LifecycleHookName: terminating
          LifecycleTransition: autoscaling:EC2_INSTANCE_TERMINATING
          NotificationTargetARN:
            Fn::GetAtt:
              - Queue
              - Arn
          RoleARN:
            Fn::GetAtt:
              - HooksRole
              - Arn
      MaxSize: "4"
      MinSize: "3"
      Tags:
        - Key: Name
          PropagateAtLaunch: true
          Value: etcd
      TargetGroupARNs:
        - Ref: Targets
      TerminationPolicies:
        - OldestLaunchTemplate
        - OldestInstance
      VPCZoneIdentifier:
        - Ref: Subnet1
        - Ref: Subnet2
        - Ref: Subnet3
  HealthRule:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      Description: health checks
      FromPort: 2377
      GroupId:
        Fn::GetAtt:
          - MachinesFirewall
          - GroupId
      IpProtocol: tcp
      SourceSecurityGroupId:
        Fn::GetAtt:
          - BalancerFirewall
          - GroupId
      ToPort: 2377
  HooksRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Statement:
          - Action: sts:AssumeRole
            Effect: Allow
            Principal:
              Service: autoscaling.amazonaws.com
        Version: "2012-10-17"
      Description: Lets Auto Scaling send launch and termination notices.
      Policies:
        - PolicyDocument:
            Statement:
              - Action:
                  - sqs:SendMessage
                  - sqs:GetQueueUrl
                Effect: Allow
                Resource:
                  Fn::GetAtt:
                    - Queue
                    - Arn
            Version: "2012-10-17"
          PolicyName: queue
  Launch:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateData:
        BlockDeviceMappings:
          - DeviceName: /dev/sdf
            Ebs:
              DeleteOnTermination: true
              Encrypted: true
              VolumeSize: 20
              VolumeType: gp3
          - DeviceName: /dev/xvda
            Ebs:
              Encrypted: true
              VolumeSize: 8
              VolumeType: gp3
        IamInstanceProfile:
          Arn:
            Fn::GetAtt:
              - Profile
              - Arn
        ImageId:
          Ref: Image
        InstanceType: t4g.medium
        MetadataOptions:
          HttpEndpoint: enabled
          HttpPutResponseHopLimit: 1
          HttpTokens: required
        SecurityGroupIds:
          - Fn::GetAtt:
              - MachinesFirewall
              - GroupId
        TagSpecifications:
          - ResourceType: instance
            Tags:
              - Key: Name
                Value: etcd
          - ResourceType: volume
            Tags:
              - Key: Name
                Value: etcd
        UserData:
          Fn::Base64:
            Fn::Sub: |
              #cloud-config
              write_files:
                - path: /etc/quorate/setup.conf
                  permissions: "0644"
                  content: |
                    STACK='${AWS::StackName}'
                    GROUP='Group'
                    IMAGE=''
                    BINARY_URL='https://example.org/quorate'
                    BINARY_SHA256='e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855'
                    ETCD_URL=''
                    ETCD_SHA256=''
                    TLS_PATH='/quorate/etcd'
                    BACKUP_KEYS='/quorate/etcd'
                    HEALTH_URL='http://127.0.0.1:2377/readyz'
                    LOG_URL='s3://${Bucket}/etcd/failed-boots'
                    LOG_REGION='${AWS::Region}'
                    KEYS='/quorate/etcd'
                    BACKUP_FILES='identity.txt recipient.txt sign.pem verify.pem'
                    export AWS_REGION='${AWS::Region}' AWS_DEFAULT_REGION='${AWS::Region}'
                - path: /usr/local/lib/quorate/setup
                  permissions: "0755"
                  content: |
                    #!/bin/bash
                    set -euo pipefail
                    . /etc/quorate/setup.conf
                    here=/usr/local/lib/quorate
                    log=/var/log/quorate-setup.log
                    step() { echo "setup: $1"; }
                    failed() {
                    trap - ERR
                    set +e
                    local why token id unique asg
                    why=$(grep . "$log" | tail -n 1)
                    why=$(echo "$(sed -n 's/^setup: //p' "$log" | tail -n 1): ${!why##*: }" | tr -cd ' -~' | cut -c 1-64)
                    token=$(curl -fsS -m 5 -X PUT -H 'X-aws-ec2-metadata-token-ttl-seconds: 60' http://169.254.169.254/latest/api/token)
                    id=$(curl -fsS -m 5 -H "X-aws-ec2-metadata-token: $token" http://169.254.169.254/latest/meta-data/instance-id)
                    timeout 60 aws s3 cp --only-show-errors --region "$LOG_REGION" "$log" "$LOG_URL/$id.log"
                    for unique in "$why" "$id"; do
                    aws cloudformation signal-resource --stack-name "$STACK" --logical-resource-id "$GROUP" --unique-id "$unique" --status FAILURE
                    done
                    asg=$(aws autoscaling describe-auto-scaling-instances --instance-ids "$id" --query 'AutoScalingInstances[0].AutoScalingGroupName' --output text)
                    aws autoscaling complete-lifecycle-action --auto-scaling-group-name "$asg" --lifecycle-hook-name launching --instance-id "$id" --lifecycle-action-result ABANDON
                    exit 1
                    }
                    started() {
                    local exits most down=0
                    for _ in $(seq 300); do
                    if curl -fs -m 2 -o /dev/null "$HEALTH_URL"; then return; fi
                    exits=$(journalctl -q -o cat -u quorate.service | sed -En 's/.*msg="etcd exited".* last_error="?(.*[^"])"? log=.*/\1/p')
                    if [ "$(wc -l <<<"$exits")" -ge 5 ] && ! (: </dev/tcp/127.0.0.1/2380) 2>/dev/null && ((++down > 30)); then
                    step etcd
                    echo "$exits"
                    return 1
                    fi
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
                - path: /usr/local/lib/quorate/volume
                  permissions: "0755"
                  content: |
                    #!/bin/bash
                    set -euo pipefail
                    mount=/var/lib/quorate
                    attached() {
                    local link
                    for _ in $(seq 120); do
                    for link in /dev/sdf /dev/xvdf; do
                    if [ -b "$link" ]; then
                    readlink -f "$link"
                    return
                    fi
                    done
                    sleep 1
                    done
                    echo "volume: no /dev/sdf within two minutes" >&2
                    return 1
                    }
                    format() {
                    local found=0
                    blkid --probe "$1" >/dev/null || found=$?
                    case $found in
                    0) ;;
                    2) mkfs.ext4 -q -m 0 -L quorate "$1" ;;
                    *) echo "volume: blkid cannot tell what is on $1 (exit code $found)" >&2; return 1 ;;
                    esac
                    }
                    device=${!1:-$(attached)}
                    format "$device"
                    [ $# -eq 0 ] || exit 0
                    uuid=$(blkid --probe --output value --match-tag UUID "$device")
                    mkdir -p "$mount"
                    grep -q " $mount " /etc/fstab || echo "UUID=$uuid $mount ext4 noatime,nofail,x-systemd.device-timeout=120 0 2" >>/etc/fstab
                    mountpoint -q "$mount" || mount "$mount"
                - path: /usr/local/lib/quorate/fetch
                  permissions: "0755"
                  content: |
                    #!/bin/bash
                    set -euo pipefail
                    url=$1 sum=$2 file=$3
                    part=$(mktemp "$file.XXXXXX")
                    trap 'rm -f "$part"' EXIT
                    case $url in
                    s3://*) aws s3 cp --only-show-errors "$url" "$part" ;;
                    *) curl -fsSL --proto =https --retry 5 --retry-connrefused --connect-timeout 10 --max-time 600 -o "$part" "$url" ;;
                    esac
                    if ! echo "$sum  $part" | sha256sum --check --status -; then
                    echo "fetch: $url has the SHA-256 $(sha256sum <"$part" | cut -d' ' -f1), not $sum: refused for a wrong SHA-256" >&2
                    exit 1
                    fi
                    chmod 0755 "$part"
                    sync "$part"
                    mv -f "$part" "$file"
                - path: /etc/systemd/system/quorate.service
                  permissions: "0644"
                  content: |
                    [Unit]
                    Description=quorate keeps this machine's etcd
                    After=network-online.target
                    Wants=network-online.target
                    RequiresMountsFor=/var/lib/quorate
                    StartLimitIntervalSec=0

                    [Service]
                    EnvironmentFile=/etc/quorate/environment
                    ExecStart=/usr/local/bin/quorate run --config=/etc/quorate/config.yaml
                    Restart=always
                    RestartSec=100ms
                    TimeoutStopSec=3min
                    KillMode=process
                    # Waits 2 to 15 s before a restart. On a stop, ends the etcd of an agent that has crashed.
                    ExecStopPost=-+/bin/sh -c 'cd /sys/fs/cgroup; [ -d systemd ] && cd systemd; \
                      cd .$$(systemctl show -p ControlGroup --value %n); \
                      left() { { read p && read p; } <cgroup.procs; }; \
                      n=8 t=.25; [ "$$EXIT_STATUS" = 2 ] && ! left && [ $$(systemctl show -p NRestarts --value %n) -ge 3 ] && n=15 t=1; \
                      for i in $$(seq $$n); do case $$(systemctl list-jobs %n) in \
                      *"start "*) exit;; \
                      *" stop "*) trap "" TERM; left && systemctl kill %n; \
                      while left; do sleep .2; i=$$((i+1)); [ $$i = 600 ] && systemctl kill -s KILL %n; done; exit 0;; \
                      esac; sleep $$t; done; \
                      left || exit 0; \
                      (sleep 1; case $$(systemctl is-active %n) in inactive|failed) systemctl kill %n; esac) &'
                    LimitNOFILE=65536
                    OOMScoreAdjust=-900
                    OOMPolicy=continue
                    User=quorate
                    Group=quorate
                    UMask=0077
                    NoNewPrivileges=yes
                    CapabilityBoundingSet=
                    AmbientCapabilities=
                    ProtectSystem=strict
                    ReadWritePaths=/var/lib/quorate
                    ProtectHome=yes
                    PrivateTmp=yes
                    PrivateDevices=yes
                    ProtectClock=yes
                    ProtectHostname=yes
                    ProtectKernelLogs=yes
                    ProtectKernelModules=yes
                    ProtectKernelTunables=yes
                    ProtectControlGroups=yes
                    RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
                    RestrictNamespaces=yes
                    RestrictRealtime=yes
                    RestrictSUIDSGID=yes
                    LockPersonality=yes
                    MemoryDenyWriteExecute=yes
                    RemoveIPC=yes
                    SystemCallArchitectures=native
                    SystemCallFilter=@system-service

                    [Install]
                    WantedBy=multi-user.target
                - path: /usr/local/bin/quoratectl
                  permissions: "0755"
                  content: |
                    #!/bin/sh
                    case $1:$2 in data:*|restore:*|backup:export|backup:import|backup:verify)
                    d=/var/lib/quorate/quorate-scratch-tmp
                    [ -z "$TMPDIR" ] && mountpoint -q /var/lib/quorate && mkdir -pm700 $d 2>&- && chown -h quorate: $d 2>&- && export TMPDIR=$d
                    esac
                    if [ "$1" = explain ]; then shift; set -- explain --agent 127.0.0.1 "$@"; fi
                    exec env AWS_REGION=${AWS::Region} QUORATE_AGENT=127.0.0.1 QUORATE_CONFIG=/etc/quorate/config.yaml /usr/local/bin/quorate "$@"
                - path: /usr/local/sbin/quorate
                  permissions: "0755"
                  content: |
                    #!/bin/sh
                    case $1:$2 in data:*|restore:*|backup:export|backup:import|backup:verify)
                    d=/var/lib/quorate/quorate-scratch-tmp
                    [ -z "$TMPDIR" ] && mountpoint -q /var/lib/quorate && mkdir -pm700 $d 2>&- && chown -h quorate: $d 2>&- && export TMPDIR=$d
                    esac
                    exec /usr/local/bin/quorate "$@"
                - path: /etc/quorate/config.yaml
                  permissions: "0644"
                  content: |
                    cluster: "etcd"
                    peers: "aws-asg://?region=${AWS::Region}"
                    store: "s3://${Bucket}?region=${AWS::Region}"
                    size: "auto"
                    data-dir: "/var/lib/quorate"
                    listen-host: "0.0.0.0"
                    health-port: "2377"
                    queue: "${Queue}"
                    cloudwatch: "quorate"
                    backup-interval: "1h0m0s"
                    backup-keep-hourly: "24"
                    backup-keep-daily: "7"
                    tls-dir: "/etc/quorate/tls"
                    tls-names: "${Balancer.DNSName}"
                    backup-key-dir: "/etc/quorate/backup"
                - path: /etc/quorate/environment
                  permissions: "0600"
                  content: |
                    AWS_REGION=${AWS::Region}
                - path: /usr/local/lib/quorate/certify
                  permissions: "0755"
                  content: |
                    #!/bin/bash
                    set -euo pipefail
                    umask 077
                    . "${!SETUP_CONF:-/etc/quorate/setup.conf}"
                    dir=${!TLS_DIR:-/etc/quorate/tls}
                    owner=${!TLS_OWNER:-quorate}
                    mkdir -p "$dir"
                    new=$(mktemp -d "$dir/.new.XXXXXX")
                    trap 'rm -rf "$new"' EXIT
                    fetch() { aws ssm get-parameter --with-decryption --name "$TLS_PATH/$1" --query Parameter.Value --output text >"$new/$1"; }
                    fetch ca.crt
                    fetch ca.key
                    if problem=$(fetch peer-ca.crt 2>&1); then
                    fetch peer-ca.key
                    elif [[ $problem == *ParameterNotFound* ]]; then
                    cp "$new/ca.crt" "$new/peer-ca.crt"
                    cp "$new/ca.key" "$new/peer-ca.key"
                    else
                    echo "$problem" >&2
                    exit 1
                    fi
                    for ca in ca peer-ca; do
                    key=$(openssl pkey -pubout -in "$new/$ca.key")
                    certified=$(awk -v show='openssl x509 -noout -pubkey' '/BEGIN CERT/ { close(show); on = 1 } on { print | show }' "$new/$ca.crt")
                    if [[ $certified != *"$key"* ]]; then
                    echo "certify: $TLS_PATH/$ca.key matches no certificate in $TLS_PATH/$ca.crt; the files on this machine are unchanged" >&2
                    exit 1
                    fi
                    done
                    chown -R "$owner:" "$dir"
                    mv -f "$new"/*.crt "$new"/*.key "$dir/"
                - path: /etc/systemd/system/quorate-certify.service
                  permissions: "0644"
                  content: |
                    [Unit]
                    Description=certificate authorities for quorate
                    After=network-online.target
                    Wants=network-online.target
                    Before=quorate.service

                    [Service]
                    Type=oneshot
                    Environment=AWS_REGION=${AWS::Region}
                    ExecStart=/usr/local/lib/quorate/certify
                    TimeoutStartSec=1min
                    Restart=on-failure
                    RestartSec=1min

                    [Install]
                    WantedBy=multi-user.target
                - path: /etc/systemd/system/quorate-certify.timer
                  permissions: "0644"
                  content: |
                    [Unit]
                    Description=weekly fetch of the certificate authorities for quorate

                    [Timer]
                    OnCalendar=weekly
                    RandomizedDelaySec=1d
                    Persistent=yes

                    [Install]
                    WantedBy=timers.target
                - path: /usr/local/lib/quorate/keys
                  permissions: "0755"
                  content: |
                    #!/bin/bash
                    set -euo pipefail
                    umask 077
                    . "${!SETUP_CONF:-/etc/quorate/setup.conf}"
                    dir=${!KEYS_DIR:-/etc/quorate/backup}
                    owner=${!KEYS_OWNER:-quorate}
                    mkdir -p "$dir"
                    new=$(mktemp -d "$dir/.new.XXXXXX")
                    trap 'rm -rf "$new"' EXIT
                    for name in ${!BACKUP_FILES:-identity sign.key}; do
                    aws ssm get-parameter --with-decryption --name "$BACKUP_KEYS/$name" --query Parameter.Value --output text >"$new/$name"
                    done
                    chown -R "$owner:" "$dir"
                    mv -f "$new"/* "$dir/"
              runcmd:
                - - /usr/local/lib/quorate/setup
  Listener:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Properties:
      DefaultActions:
        - TargetGroupArn:
            Ref: Targets
          Type: forward
      LoadBalancerArn:
        Ref: Balancer
      Port: 2379
      Protocol: TCP
  MachinesFirewall:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: Machines of an etcd cluster.
      SecurityGroupEgress:
        - CidrIp: 0.0.0.0/0
          Description: AWS APIs and downloads
          FromPort: 443
          IpProtocol: tcp
          ToPort: 443
      Tags:
        - Key: Name
          Value: etcd
        - Key: quorate:firewall
          Value: etcd
      VpcId:
        Ref: Vpc
  MembersEgress:
    Type: AWS::EC2::SecurityGroupEgress
    Properties:
      Description: members among themselves
      DestinationSecurityGroupId:
        Fn::GetAtt:
          - MachinesFirewall
          - GroupId
      FromPort: 2378
      GroupId:
        Fn::GetAtt:
          - MachinesFirewall
          - GroupId
      IpProtocol: tcp
      ToPort: 2380
  MembersRule:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      Description: members among themselves
      FromPort: 2378
      GroupId:
        Fn::GetAtt:
          - MachinesFirewall
          - GroupId
      IpProtocol: tcp
      SourceSecurityGroupId:
        Fn::GetAtt:
          - MachinesFirewall
          - GroupId
      ToPort: 2380
  Profile:
    Type: AWS::IAM::InstanceProfile
    Properties:
      Roles:
        - Ref: Role
  Queue:
    Type: AWS::SQS::Queue
    Properties:
      MessageRetentionPeriod: 3600
      ReceiveMessageWaitTimeSeconds: 20
      RedrivePolicy:
        deadLetterTargetArn:
          Fn::GetAtt:
            - DeadLetters
            - Arn
        maxReceiveCount: 5
      SqsManagedSseEnabled: true
      VisibilityTimeout: 30
  QueueRules:
    Type: AWS::SQS::QueuePolicy
    Properties:
      PolicyDocument:
        Statement:
          - Action: sqs:SendMessage
            Condition:
              ArnEquals:
                aws:SourceArn:
                  - Fn::GetAtt:
                      - SpotRule
                      - Arn
                  - Fn::GetAtt:
                      - RebalanceRule
                      - Arn
            Effect: Allow
            Principal:
              Service: events.amazonaws.com
            Resource:
              Fn::GetAtt:
                - Queue
                - Arn
            Sid: Events
          - Action: sqs:*
            Condition:
              Bool:
                aws:SecureTransport: "false"
            Effect: Deny
            Principal: '*'
            Resource:
              Fn::GetAtt:
                - Queue
                - Arn
            Sid: EncryptedConnectionsOnly
        Version: "2012-10-17"
      Queues:
        - Ref: Queue
  QuotaAlarm:
    Type: AWS::CloudWatch::Alarm
    DependsOn:
      - Group
    Properties:
      AlarmActions:
        - Ref: Topic
      AlarmDescription: 'etcd cluster etcd: the database is above 80 % of its quota; etcd refuses writes at 100 %.'
      ComparisonOperator: GreaterThanThreshold
      DatapointsToAlarm: 5
      Dimensions:
        - Name: Cluster
          Value: etcd
      EvaluationPeriods: 5
      MetricName: DBSizePercent
      Namespace: quorate
      OKActions:
        - Ref: Topic
      Period: 60
      Statistic: Maximum
      Threshold: 80
      TreatMissingData: missing
  RebalanceRule:
    Type: AWS::Events::Rule
    Properties:
      Description: 'Notifies quorate of: EC2 Instance Rebalance Recommendation.'
      EventPattern:
        detail-type:
          - EC2 Instance Rebalance Recommendation
        source:
          - aws.ec2
      Targets:
        - Arn:
            Fn::GetAtt:
              - Queue
              - Arn
          Id: queue
  Role:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Statement:
          - Action: sts:AssumeRole
            Effect: Allow
            Principal:
              Service: ec2.amazonaws.com
        Version: "2012-10-17"
      Description: What a machine of the etcd cluster may do.
      Policies:
        - PolicyDocument:
            Statement:
              - Action:
                  - autoscaling:DescribeAutoScalingGroups
                  - autoscaling:DescribeAutoScalingInstances
                  - ec2:DescribeInstances
                Effect: Allow
                Resource:
                  - '*'
                Sid: FindMachines
              - Action:
                  - s3:GetObject
                  - s3:PutObject
                  - s3:DeleteObject
                  - s3:AbortMultipartUpload
                Effect: Allow
                Resource:
                  - Fn::Sub: arn:${AWS::Partition}:s3:::${Bucket}/etcd/*
                Sid: ReadAndWriteStore
              - Action:
                  - s3:ListBucket
                Condition:
                  StringLike:
                    s3:prefix: etcd/*
                Effect: Allow
                Resource:
                  - Fn::Sub: arn:${AWS::Partition}:s3:::${Bucket}
                Sid: ListStore
              - Action:
                  - s3:ListBucket
                Condition:
                  "Null":
                    s3:prefix: "true"
                Effect: Allow
                Resource:
                  - Fn::Sub: arn:${AWS::Partition}:s3:::${Bucket}
                Sid: SeeMissingObjects
              - Action:
                  - autoscaling:DescribeLifecycleHooks
                Effect: Allow
                Resource:
                  - '*'
                Sid: FindHooks
              - Action:
                  - autoscaling:RecordLifecycleActionHeartbeat
                  - autoscaling:CompleteLifecycleAction
                Effect: Allow
                Resource:
                  - Fn::Sub: arn:${AWS::Partition}:autoscaling:${AWS::Region}:${AWS::AccountId}:autoScalingGroup:*:autoScalingGroupName/${AWS::StackName}-Group-*
                Sid: HoldAndReleaseMachines
              - Action:
                  - elasticloadbalancing:DescribeTargetHealth
                Effect: Allow
                Resource:
                  - '*'
                Sid: ReadTargetHealth
              - Action:
                  - cloudformation:SignalResource
                Effect: Allow
                Resource:
                  - Fn::Sub: arn:${AWS::Partition}:cloudformation:${AWS::Region}:${AWS::AccountId}:stack/${AWS::StackName}/*
                Sid: SignalStack
              - Action:
                  - autoscaling:SetInstanceHealth
                Effect: Allow
                Resource:
                  - Fn::Sub: arn:${AWS::Partition}:autoscaling:${AWS::Region}:${AWS::AccountId}:autoScalingGroup:*:autoScalingGroupName/${AWS::StackName}-Group-*
                Sid: CondemnMachine
              - Action:
                  - cloudwatch:PutMetricData
                Condition:
                  StringEquals:
                    cloudwatch:namespace: quorate
                Effect: Allow
                Resource:
                  - '*'
                Sid: PutFigures
              - Action:
                  - sqs:ReceiveMessage
                  - sqs:DeleteMessage
                Effect: Allow
                Resource:
                  - Fn::Sub: ${Queue.Arn}
                Sid: ReadHints
              - Action:
                  - ssm:GetParameter
                Effect: Allow
                Resource:
                  - Fn::Sub: arn:${AWS::Partition}:ssm:${AWS::Region}:${AWS::AccountId}:parameter/quorate/etcd/*
                Sid: ReadAuthority
              - Action:
                  - ssm:GetParameter
                Effect: Allow
                Resource:
                  - Fn::Sub: arn:${AWS::Partition}:ssm:${AWS::Region}:${AWS::AccountId}:parameter/quorate/etcd/*
                Sid: ReadBackupKeys
              - Action:
                  - ssm:UpdateInstanceInformation
                  - ssmmessages:CreateControlChannel
                  - ssmmessages:CreateDataChannel
                  - ssmmessages:OpenControlChannel
                  - ssmmessages:OpenDataChannel
                Effect: Allow
                Resource:
                  - '*'
                Sid: AcceptSessions
            Version: "2012-10-17"
          PolicyName: quorate
  Routes:
    Type: AWS::EC2::RouteTable
    Properties:
      Tags:
        - Key: Name
          Value: etcd
      VpcId:
        Ref: Vpc
  SpotRule:
    Type: AWS::Events::Rule
    Properties:
      Description: 'Notifies quorate of: EC2 Spot Instance Interruption Warning.'
      EventPattern:
        detail-type:
          - EC2 Spot Instance Interruption Warning
        source:
          - aws.ec2
      Targets:
        - Arn:
            Fn::GetAtt:
              - Queue
              - Arn
          Id: queue
  StoreEndpoint:
    Type: AWS::EC2::VPCEndpoint
    Properties:
      RouteTableIds:
        - Ref: Routes
      ServiceName:
        Fn::Sub: com.amazonaws.${AWS::Region}.s3
      VpcEndpointType: Gateway
      VpcId:
        Ref: Vpc
  Subnet1:
    Type: AWS::EC2::Subnet
    Properties:
      AvailabilityZone:
        Fn::Select:
          - 0
          - Fn::GetAZs: ""
      CidrBlock: 10.73.0.0/18
      MapPublicIpOnLaunch: true
      Tags:
        - Key: Name
          Value: etcd-1
      VpcId:
        Ref: Vpc
  Subnet1Routes:
    Type: AWS::EC2::SubnetRouteTableAssociation
    Properties:
      RouteTableId:
        Ref: Routes
      SubnetId:
        Ref: Subnet1
  Subnet2:
    Type: AWS::EC2::Subnet
    Properties:
      AvailabilityZone:
        Fn::Select:
          - 1
          - Fn::GetAZs: ""
      CidrBlock: 10.73.64.0/18
      MapPublicIpOnLaunch: true
      Tags:
        - Key: Name
          Value: etcd-2
      VpcId:
        Ref: Vpc
  Subnet2Routes:
    Type: AWS::EC2::SubnetRouteTableAssociation
    Properties:
      RouteTableId:
        Ref: Routes
      SubnetId:
        Ref: Subnet2
  Subnet3:
    Type: AWS::EC2::Subnet
    Properties:
      AvailabilityZone:
        Fn::Select:
          - 2
          - Fn::GetAZs: ""
      CidrBlock: 10.73.128.0/18
      MapPublicIpOnLaunch: true
      Tags:
        - Key: Name
          Value: etcd-3
      VpcId:
        Ref: Vpc
  Subnet3Routes:
    Type: AWS::EC2::SubnetRouteTableAssociation
    Properties:
      RouteTableId:
        Ref: Routes
      SubnetId:
        Ref: Subnet3
  Targets:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Properties:
      HealthCheckIntervalSeconds: 10
      HealthCheckPath: /readyz
      HealthCheckPort: "2377"
      HealthCheckProtocol: HTTP
      HealthCheckTimeoutSeconds: 5
      HealthyThresholdCount: 2
      Matcher:
        HttpCode: "200"
      Port: 2379
      Protocol: TCP
      Tags:
        - Key: Name
          Value: etcd
      TargetGroupAttributes:
        - Key: deregistration_delay.timeout_seconds
          Value: "30"
        - Key: deregistration_delay.connection_termination.enabled
          Value: "true"
      TargetType: instance
      UnhealthyThresholdCount: 2
      VpcId:
        Ref: Vpc
  ToleranceAlarm:
    Type: AWS::CloudWatch::Alarm
    DependsOn:
      - Group
    Properties:
      AlarmActions:
        - Ref: Topic
      AlarmDescription: 'etcd cluster etcd: the cluster will lose quorum if one more member fails.'
      ComparisonOperator: LessThanThreshold
      DatapointsToAlarm: 5
      Dimensions:
        - Name: Cluster
          Value: etcd
      EvaluationPeriods: 5
      MetricName: FailureTolerance
      Namespace: quorate
      OKActions:
        - Ref: Topic
      Period: 60
      Statistic: Minimum
      Threshold: 1
      TreatMissingData: missing
  Topic:
    Type: AWS::SNS::Topic
    Properties:
      DisplayName: etcd cluster etcd
      Tags:
        - Key: Name
          Value: etcd
  UnhealthyAlarm:
    Type: AWS::CloudWatch::Alarm
    DependsOn:
      - Group
    Properties:
      AlarmActions:
        - Ref: Topic
      AlarmDescription: 'etcd cluster etcd: a member is unhealthy, or the leader''s agent is not publishing metrics.'
      ComparisonOperator: GreaterThanThreshold
      DatapointsToAlarm: 5
      Dimensions:
        - Name: Cluster
          Value: etcd
      EvaluationPeriods: 5
      MetricName: UnhealthyMembers
      Namespace: quorate
      OKActions:
        - Ref: Topic
      Period: 60
      Statistic: Maximum
      Threshold: 0
      TreatMissingData: breaching
  UnshippedAlarm:
    Type: AWS::CloudWatch::Alarm
    DependsOn:
      - Group
    Properties:
      AlarmActions:
        - Ref: Topic
      AlarmDescription: 'etcd cluster etcd: writes older than a minute are not backed up, and would be lost if all disks failed.'
      ComparisonOperator: GreaterThanThreshold
      DatapointsToAlarm: 2
      Dimensions:
        - Name: Cluster
          Value: etcd
      EvaluationPeriods: 2
      MetricName: UnshippedSeconds
      Namespace: quorate
      OKActions:
        - Ref: Topic
      Period: 60
      Statistic: Maximum
      Threshold: 60
      TreatMissingData: missing
  Vpc:
    Type: AWS::EC2::VPC
    Properties:
      CidrBlock: 10.73.0.0/16
      EnableDnsHostnames: true
      EnableDnsSupport: true
      Tags:
        - Key: Name
          Value: etcd
Outputs:
  Bucket:
    Description: Ledger and backups; it stays when the stack is deleted.
    Value:
      Ref: Bucket
  Endpoint:
    Description: Client endpoint inside the VPC, for etcdctl --endpoints.
    Value:
      Fn::Sub: https://${Balancer.DNSName}:2379
  Group:
    Description: Auto Scaling group of the machines.
    Value:
      Ref: Group
  Queue:
    Description: Queue of instance launch and termination notices.
    Value:
      Ref: Queue
  RouteTable:
    Description: Route table of the new VPC, for the route to the clients.
    Value:
      Ref: Routes
  Topic:
    Description: SNS topic that receives the alarms.
    Value:
      Ref: Topic
  Vpc:
    Description: The new VPC, to peer with the clients' VPC.
    Value:
      Ref: Vpc
