#include "state/serde/json_parser.h"

#include <weir/state/json_document.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <span>
#include <utility>

namespace weir::internal {
namespace {

// The buffers of a larger document are released after use. They take about 15 times its size.
constexpr std::size_t kKeptDocumentBytesMax = std::size_t{256} << 10U;

bool copy_array(simdjson::dom::array elements, nlohmann::json& document, int depth) {
  document = nlohmann::json::array();
  auto& array = document.get_ref<nlohmann::json::array_t&>();
  array.reserve(elements.size());
  // NOLINTNEXTLINE(readability-use-anyofallof): the loop copies; it is not a predicate
  for (const simdjson::dom::element element : elements) {
    if (!copy_to_document(element, array.emplace_back(), depth + 1)) {
      return false;
    }
  }
  return true;
}

// Overwrites an object that has exactly these members. False: it has others, or is too deep.
bool overwrite_object(simdjson::dom::object fields, nlohmann::json::object_t& object, int depth) {
  constexpr std::size_t kMembersMax = 32;
  if (fields.size() != object.size() || object.size() > kMembersMax) {
    return false;
  }
  std::array<nlohmann::json*, kMembersMax> members{};
  std::size_t count = 0;
  for (const simdjson::dom::key_value_pair field : fields) {
    const auto member = object.find(field.key);
    const std::span earlier = std::span(members).first(count);
    if (member == object.end() || std::ranges::find(earlier, &member->second) != earlier.end()) {
      return false;
    }
    members[count++] = &member->second;
  }
  count = 0;
  // NOLINTNEXTLINE(readability-use-anyofallof): the loop copies; it is not a predicate
  for (const simdjson::dom::key_value_pair field : fields) {
    if (!copy_to_document(field.value, *members[count++], depth + 1)) {
      return false;
    }
  }
  return true;
}

bool copy_object(simdjson::dom::object fields, nlohmann::json& document, int depth) {
  if (document.is_object() &&
      overwrite_object(fields, document.get_ref<nlohmann::json::object_t&>(), depth)) {
    return true;
  }
  document = nlohmann::json::object();
  auto& object = document.get_ref<nlohmann::json::object_t&>();
  // NOLINTNEXTLINE(readability-use-anyofallof): the loop copies; it is not a predicate
  for (const simdjson::dom::key_value_pair field : fields) {
    if (!copy_to_document(field.value, object[std::string(field.key)], depth + 1)) {
      return false;
    }
  }
  return true;
}

}  // namespace

std::unique_ptr<JsonParser::Buffers>& JsonParser::spare_buffers() {
  thread_local std::unique_ptr<Buffers> spare;
  return spare;
}

JsonParser::JsonParser() : buffers_(std::move(spare_buffers())) {
  if (!buffers_) {
    buffers_ = std::make_unique<Buffers>();
  }
}

JsonParser::~JsonParser() {
  if (buffers_->padded.size() <= kKeptDocumentBytesMax) {
    spare_buffers() = std::move(buffers_);
  }
}

std::optional<simdjson::dom::element> JsonParser::parse(ByteView bytes) {
  std::string& padded = buffers_->padded;
  if (padded.size() < bytes.size() + simdjson::SIMDJSON_PADDING) {
    padded.resize(bytes.size() + simdjson::SIMDJSON_PADDING);
  }
  bytes.copy(padded.data(), bytes.size());
  std::memset(padded.data() + bytes.size(), ' ', simdjson::SIMDJSON_PADDING);
  simdjson::dom::element root;
  if (buffers_->parser.parse(padded.data(), bytes.size(), false).get(root) != simdjson::SUCCESS) {
    return std::nullopt;
  }
  return root;
}

bool copy_to_document(simdjson::dom::element element, nlohmann::json& document, int depth) {
  using Type = simdjson::dom::element_type;
  const Type type = element.type();
  if (type == Type::ARRAY) {
    return depth < kJsonDepthMax && copy_array(element.get_array().value_unsafe(), document, depth);
  }
  if (type == Type::OBJECT) {
    return depth < kJsonDepthMax &&
           copy_object(element.get_object().value_unsafe(), document, depth);
  }
  if (type == Type::STRING && document.is_string()) {
    document.get_ref<std::string&>().assign(element.get_string().value_unsafe());
  } else if (type == Type::STRING) {
    document = element.get_string().value_unsafe();
  } else if (type == Type::DOUBLE) {
    document = element.get_double().value_unsafe();
  } else if (type == Type::BOOL) {
    document = element.get_bool().value_unsafe();
  } else if (element.is_uint64()) {  // nlohmann::json parses every such number as unsigned
    document = element.get_uint64().value_unsafe();
  } else if (type == Type::INT64) {
    document = element.get_int64().value_unsafe();
  } else {
    document = nullptr;
  }
  return true;
}

}  // namespace weir::internal
