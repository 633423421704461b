class StickyPartitionAssignor:
    name = "sticky"
