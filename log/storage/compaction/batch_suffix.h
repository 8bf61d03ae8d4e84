#pragma once

#include "log/format/record/batch_header.h"

namespace weir::log {

// The batch without its records below `from`, encoded as by compaction. If none is left, that is its
// header. Errors: as BatchCleaner::clean().
Result<SharedBytes> batch_suffix(const BatchHeader& header, ByteView batch, Offset from);

}  // namespace weir::log
