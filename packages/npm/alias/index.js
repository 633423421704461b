module.exports = require('kafka-shore');
