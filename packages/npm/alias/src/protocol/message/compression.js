const { CompressionCodecs, CompressionTypes } = require('kafka-shore');

module.exports = { Codecs: CompressionCodecs, Types: CompressionTypes };
