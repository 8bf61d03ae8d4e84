#pragma once

#include "tests/support/hex.h"

#include <weir/state/schemas/avro_value.h>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace weir::avro::test {

// Takes ' for ", which keeps the schemas of tests short.
inline std::string quotes(std::string_view text) {
  std::string json(text);
  std::ranges::replace(json, '\'', '"');
  return json;
}

inline Schema schema(std::string_view text) {
  return Schema::parse(quotes(text)).value();
}

inline std::string record(std::string_view fields, std::string_view name = "R") {
  return fmt::format("{{'type':'record','name':'{}','fields':[{}]}}", name, fields);
}

inline std::string logical(std::string_view type, std::string_view name) {
  return fmt::format("{{'type':'{}','logicalType':'{}'}}", type, name);
}

inline std::string decimal(int precision, int scale) {
  return fmt::format("{{'type':'bytes','logicalType':'decimal','precision':{},'scale':{}}}",
                     precision, scale);
}

template <class T>
std::string error_of(const T& result) {
  return result.ok() ? "no error" : result.error().message();
}

// The value's JSON with ' for ", or the error.
inline std::string resolve(std::string_view reader, std::string_view writer, std::string_view hex,
                           Limits limits = {}) {
  const Result<Resolver> resolver = Resolver::create(schema(reader), schema(writer), limits);
  if (!resolver.ok()) {
    return resolver.error().message();
  }
  const Result<Value> value = Value::decode(*resolver, testing::from_hex(hex));
  if (!value.ok()) {
    EXPECT_EQ(value.error().code(), Errc::kCorrupt);
    return value.error().message();
  }
  std::string json = value->to_json();
  std::ranges::replace(json, '"', '\'');
  return json;
}

inline std::string show(std::string_view type, std::string_view hex, Limits limits = {}) {
  return resolve(type, type, hex, limits);
}

// The value's bytes in hex, or the error.
inline std::string hex_of(std::string_view type, std::string_view json) {
  const Result<Value> value = Value::from_json(schema(type), quotes(json));
  return value.ok() ? testing::to_hex(value->bytes()) : value.error().message();
}

}  // namespace weir::avro::test
