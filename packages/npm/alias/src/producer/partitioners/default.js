module.exports = require('kafka-shore').Partitioners.DefaultPartitioner;
