module.exports = require('kafka-shore').Partitioners.LegacyPartitioner;
