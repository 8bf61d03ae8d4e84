#pragma once

#include "tests/streams_cases/functions.h"

#include <weir/operators/processor.h>

// The processors of papi.store: each runs the command in a record's value and returns the text to
// forward, if any.

namespace weir::streams_cases {

using StoreCommand = Record<MaybeText, MaybeText>;

MaybeText run_command(WindowStoreView<Text, Text> store, const StoreCommand& record);
MaybeText run_command(SessionStoreView<Text, Text> store, const StoreCommand& record);
MaybeText run_command(VersionedStoreView<Text, Text> store, const StoreCommand& record);
MaybeText run_command(HeadersStoreView<Text, Long> store, const StoreCommand& record);

}  // namespace weir::streams_cases
