#pragma once

namespace weir::virtual_time {

// Waits until the descriptor has one of poll()'s `events`. Returns false at once if it is
// nonblocking.
bool block_on(int number, int events);

}  // namespace weir::virtual_time
