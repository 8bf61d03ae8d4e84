#pragma once

#include "tests/event_time/graphs/row.h"

#include <weir/state/json_serde.h>

namespace weir::test::graphs {

WEIR_JSON(Row, user, shop, n, at, trail)

inline std::string bytes_of(const Row& row) {
  std::string bytes;
  Serde<Row>::write(row, bytes);
  return bytes;
}

}  // namespace weir::test::graphs
