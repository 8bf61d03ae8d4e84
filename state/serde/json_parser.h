#pragma once

#include <weir/runtime/bytes.h>

#include <nlohmann/json.hpp>

#include <memory>
#include <optional>
#include <simdjson.h>
#include <string>

namespace weir::internal {

// Parses and validates one document with simdjson. It borrows buffers that the thread keeps, so it
// usually allocates nothing. Parsers can be nested.
class JsonParser {
 public:
  JsonParser();
  ~JsonParser();
  JsonParser(const JsonParser&) = delete;
  JsonParser& operator=(const JsonParser&) = delete;

  // The element is valid until the next call. Besides malformed JSON, simdjson refuses integers of
  // more than 64 bits and, in some versions, a byte order mark.
  std::optional<simdjson::dom::element> parse(ByteView bytes);

 private:
  struct Buffers {
    simdjson::dom::parser parser;
    std::string padded;
  };
  static std::unique_ptr<Buffers>& spare_buffers();

  std::unique_ptr<Buffers> buffers_;
};

// Replaces `document` and reuses its memory.
// Returns false if `element` is nested too deeply. `depth` counts the levels around it.
bool copy_to_document(simdjson::dom::element element, nlohmann::json& document, int depth);

}  // namespace weir::internal
