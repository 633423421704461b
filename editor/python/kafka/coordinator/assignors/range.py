class RangePartitionAssignor:
    name = "range"
