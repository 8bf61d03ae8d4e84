#pragma once

#include "apps/weir/growth_driver.h"

namespace weir::cli {

// grow_in_order() for a log that cannot seal a partition. It records the intent, so that readers
// hold the new partitions, adds those, waits until producers have stopped using the old count, and
// records the cuts.
Status grow_watched(Backend& log, const GrowthRequest& request, const GrowthListener& listener);

}  // namespace weir::cli
