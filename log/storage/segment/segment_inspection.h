#pragma once

#include "log/storage/segment/segment.h"

// Finds out what of a segment cannot be read, without waiting for the scrubber.

namespace weir::log {

// Verifies every batch, and records the damage and the stored end in the segment. Errors: kIo.
Status inspect_segment(Segment& segment);

// Whether the file is known to reach Segment::next_offset(). Reads only its end.
bool has_last_offset(FileSystem& files, Segment& segment);

// Makes Segment::stored_end() known. Reads only the end of an intact segment. Errors: kIo.
Status find_stored_end(FileSystem& files, Segment& segment);

}  // namespace weir::log
