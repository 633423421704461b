class RoundRobinPartitionAssignor:
    name = "roundrobin"
