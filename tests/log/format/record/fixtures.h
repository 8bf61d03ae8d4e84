#pragma once

#include "log/format/record/batch_decoder.h"
#include "tests/support/hex.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <fstream>
#include <iterator>
#include <string>
#include <vector>

// Files of tests/data/log and bytes written as hex, for the tests of log/format/record.

namespace weir::log::test {

inline std::string read_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  EXPECT_TRUE(file.good()) << path;
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

inline std::string data_path(const std::string& name) {
  return std::string(WEIR_TEST_DATA "/log/") + name;
}

inline nlohmann::json read_json(const std::string& name) {
  return nlohmann::json::parse(read_file(data_path(name)));
}

using weir::testing::from_hex;
using weir::testing::to_hex;

struct Decoded {
  BatchHeader header;
  RecordViews records;
  SharedBytes decompressed;
};

// verify_batch and decode_records: what a reader does with one whole batch.
inline Result<Decoded> verify_and_decode(ByteView batch) {
  Decoded decoded;
  WEIR_TRY_ASSIGN(decoded.header, verify_batch(batch));
  WEIR_TRY(
      decode_records(decoded.header, batch, DecodeLimits(), decoded.records, decoded.decompressed));
  return decoded;
}

// Whole batches at the front of `bytes`; a rest that is not there yet ends the list.
// Errors: those of read_batch_header.
inline Result<std::vector<ByteView>> split_batches(ByteView bytes) {
  std::vector<ByteView> batches;
  while (bytes.size() >= kBatchHeaderBytes) {
    WEIR_TRY_ASSIGN(const BatchHeader header, read_batch_header(bytes, SIZE_MAX));
    if (header.size_bytes() > bytes.size()) {
      break;
    }
    batches.push_back(bytes.substr(0, header.size_bytes()));
    bytes.remove_prefix(header.size_bytes());
  }
  return batches;
}

}  // namespace weir::log::test
