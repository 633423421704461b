module.exports = require('kafka-shore').PartitionAssigners;
