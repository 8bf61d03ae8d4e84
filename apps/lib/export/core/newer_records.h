#pragma once

#include "apps/lib/export/core/redriven_record.h"

#include <weir/export/export.h>
#include <weir/runtime/internal/topic_growth.h>

#include <span>

namespace weir::exporting {

// Changes the fate of the records that an upsert must not write. A table does not remember deleted
// keys, so it reads the source again, from the oldest of the records up to `position`.
// Errors: the log's; kClosed after a stop request.
Status find_newer_records(Backend& log, const ExportOptions& options,
                          const internal::GrownTopic& topic, const ExportPosition& position,
                          std::span<RedrivenRecord> records);

}  // namespace weir::exporting
