#pragma once

#include "apps/lib/input/parquet/channel.h"

namespace weir::parquet {

// Both work on kFileDescriptor, and can throw Arrow's exceptions. The caller sends the outcome.

// Sends a row with the number of rows and the names of the columns. It receives a row with a cell
// for each column to read: its index, with the bits of the request as the scale. Then it sends the
// rows.
Status read_file(Channel& channel);
// Receives a row with the name and the ColumnType of each column, and then the rows.
Status write_file(Channel& channel);

}  // namespace weir::parquet
