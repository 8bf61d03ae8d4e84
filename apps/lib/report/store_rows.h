#pragma once

#include "apps/lib/report/json.h"

#include <weir/operators/store_reader.h>
#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/result.h>

#include <optional>
#include <string>
#include <string_view>

// The rows of a store as JSON: typed for `weir state`, and as text for the console.

namespace weir::report {

// How the bytes of a row are decoded.
struct RowTypes {
  std::string_view key_layout;
  std::string_view value_layout;
  std::optional<std::string> decoded_value = {};  // JSON that a schema gave; replaces the layout
};

Json store_row_json(const StoreReader::Row& row, const RowTypes& types);
Json store_row_json(const StoreReader::TimedRow& row, const RowTypes& types);

// The error that an answer of the page /stores/<name> reports. A key that does not exist is none.
Status store_page_status(const HttpAnswer& page);
// {"rows", "next"} for such an answer, with keys and values as text. `next_parameter` is the
// parameter that continues the scan. Errors: kCorrupt.
Result<Json> store_page_json(const HttpAnswer& page, const std::string& next_parameter);

}  // namespace weir::report
