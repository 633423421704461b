module.exports = require('kafka-shore').AssignerProtocol;
