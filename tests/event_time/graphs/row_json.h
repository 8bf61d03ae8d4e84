#pragma once

#include "tests/event_time/graphs/row.h"

#include <weir/state/json_serde.h>

namespace weir::test::graphs {

WEIR_JSON(Row, user, shop, n, at, trail)

}  // namespace weir::test::graphs
