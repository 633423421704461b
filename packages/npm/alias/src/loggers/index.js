exports.LEVELS = require('kafka-shore').logLevel;
