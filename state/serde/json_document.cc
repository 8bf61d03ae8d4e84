#include "state/serde/json_parser.h"

#include <weir/state/json_document.h>
#include <weir/state/serde.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>

namespace weir::internal {
namespace {

// False for excessive nesting, and for NaN and infinity, which would be written as null.
bool is_storable_json(const nlohmann::json& document, int depth) {
  if (!document.is_structured()) {
    return !document.is_number_float() || std::isfinite(document.get<double>());
  }
  return depth < kJsonDepthMax &&
         std::all_of(
             document.begin(), document.end(),
             [depth](const nlohmann::json& child) { return is_storable_json(child, depth + 1); });
}

bool fits_any_integer(long double number) {
  return number >= 0 && number <= INT8_MAX && number == std::floor(number);
}

// The numbers of a document by member path. Array indexes are left out, because sets reorder.
using JsonNumbers = std::map<std::string, std::set<long double>>;
void collect_numbers(const nlohmann::json& node, const std::string& path, JsonNumbers& integers,
                     JsonNumbers& floats) {
  if (node.is_number()) {
    (node.is_number_float() ? floats : integers)[path].insert(node.get<long double>());
  } else if (node.is_structured()) {
    for (const auto& child : node.items()) {
      collect_numbers(child.value(), node.is_object() ? path + "/" + child.key() : path, integers,
                      floats);
    }
  }
}

// Whether each number of `given` is at the same place in `kept`, unchanged or as a floating-point
// number. This is the usual case, and it needs no allocation.
bool keeps_numbers_in_place(const nlohmann::json& given, const nlohmann::json& kept,
                            bool is_in_array) {
  if (given.is_number()) {
    return kept.is_number_float() ||
           (kept.is_number() && kept.get<long double>() == given.get<long double>());
  }
  if (given.is_array()) {
    return kept.is_array() &&
           std::equal(given.begin(), given.end(), kept.begin(), kept.end(),
                      [](const nlohmann::json& element, const nlohmann::json& other) {
                        return keeps_numbers_in_place(element, other, true);
                      });
  }
  if (!given.is_object()) {
    return true;
  }
  // A member that is missing in one element of an array can be an integer in another.
  return kept.is_object() &&
         std::ranges::all_of(
             given.get_ref<const nlohmann::json::object_t&>(), [&](const auto& member) {
               const auto other = kept.find(member.first);
               return other != kept.end()
                          ? keeps_numbers_in_place(member.second, *other, is_in_array)
                          : !is_in_array || !has_narrowable_number(member.second);
             });
}

nlohmann::json& spare_json_document() {
  thread_local nlohmann::json spare;
  return spare;
}

Status parse_json_into(ByteView bytes, nlohmann::json& document) {
  JsonParser parser;
  if (const auto root = parser.parse(bytes); root && copy_to_document(*root, document, 0)) {
    return {};
  }
  // nlohmann::json accepts a few more documents, and its errors have a position.
  try {
    document = nlohmann::json::parse(bytes);
  } catch (const nlohmann::json::exception& cause) {
    const std::string hint = registry_prefix_hint(bytes);
    return Error(Errc::kCorrupt, "cannot read JSON: " + (hint.empty() ? cause.what() : hint));
  }
  if (!is_storable_json(document, 0)) {
    return Error(Errc::kCorrupt, "cannot read JSON: it is nested too deeply");
  }
  return {};
}

}  // namespace

Result<nlohmann::json> parse_json_document(ByteView bytes) {
  nlohmann::json document;
  WEIR_TRY(parse_json_into(bytes, document));
  return {std::move(document)};
}

ReusedJsonDocument::ReusedJsonDocument() : document_(std::move(spare_json_document())) {}

ReusedJsonDocument::~ReusedJsonDocument() {
  constexpr std::size_t kKeptBytesMax = 16U << 10U;
  if (bytes_ <= kKeptBytesMax) {
    spare_json_document() = std::move(document_);
  }
}

Status ReusedJsonDocument::parse(ByteView bytes) {
  bytes_ = bytes.size();
  return parse_json_into(bytes, document_);
}

void write_json_document(const nlohmann::json& document, std::string& out, int depth) {
  if (!is_storable_json(document, depth)) {
    throw_serde_error(
        "cannot write JSON: the value contains NaN or infinity, or is nested too deeply");
  }
  try {
    out += document.dump();
  } catch (const nlohmann::json::exception& cause) {
    throw_serde_error(std::string("cannot write JSON: ").append(cause.what()));
  }
}

bool has_narrowable_number(const nlohmann::json& document) {
  if (document.is_number()) {
    return !fits_any_integer(document.get<long double>());
  }
  return document.is_structured() &&
         std::any_of(document.begin(), document.end(), has_narrowable_number);
}

Status check_json_integers(const nlohmann::json& document, const nlohmann::json& converted) {
  if (keeps_numbers_in_place(document, converted, false)) {
    return {};
  }
  JsonNumbers given;
  JsonNumbers integers;
  JsonNumbers floats;
  collect_numbers(document, "", given, given);
  collect_numbers(converted, "", integers, floats);
  for (const auto& [path, kept] : integers) {
    for (const long double number : given[path]) {
      if (!fits_any_integer(number) && !floats.contains(path) && !kept.contains(number)) {
        return Error(Errc::kCorrupt,
                     "cannot read JSON: the number at '" + path +
                         "' does not fit its integer type; correct it or use a wider type");
      }
    }
  }
  return {};
}

}  // namespace weir::internal
