#include "tests/support/sanitizer.h"

// librdkafka uses C11 threads. ThreadSanitizer does not intercept them and crashes in a thread that
// it has not seen start, so these definitions route them to the POSIX functions that it knows.
#ifdef WEIR_TEST_TSAN

#include <cerrno>
#include <cstdint>
#include <memory>
#include <pthread.h>
#include <threads.h>
#include <utility>

namespace {

pthread_mutex_t* posix(mtx_t* mutex) {
  return reinterpret_cast<pthread_mutex_t*>(mutex);
}
pthread_cond_t* posix(cnd_t* condition) {
  return reinterpret_cast<pthread_cond_t*>(condition);
}
int c11_result(int error) {
  return error == 0 ? thrd_success : error == ETIMEDOUT ? thrd_timedout : thrd_error;
}

using Start = std::pair<thrd_start_t, void*>;
void* run_thread(void* given) {
  const std::unique_ptr<Start> start(static_cast<Start*>(given));
  return reinterpret_cast<void*>(std::intptr_t{start->first(start->second)});
}

}  // namespace

extern "C" {

int thrd_create(thrd_t* thread, thrd_start_t function, void* argument) {
  return c11_result(pthread_create(thread, nullptr, run_thread, new Start(function, argument)));
}
int thrd_join(thrd_t thread, int* result) {
  void* value = nullptr;
  const int error = pthread_join(thread, &value);
  if (result != nullptr) {
    *result = static_cast<int>(reinterpret_cast<std::intptr_t>(value));
  }
  return c11_result(error);
}
int mtx_lock(mtx_t* mutex) {
  return c11_result(pthread_mutex_lock(posix(mutex)));
}
int mtx_unlock(mtx_t* mutex) {
  return c11_result(pthread_mutex_unlock(posix(mutex)));
}
void mtx_destroy(mtx_t* mutex) {
  pthread_mutex_destroy(posix(mutex));
}
int cnd_wait(cnd_t* condition, mtx_t* mutex) {
  return c11_result(pthread_cond_wait(posix(condition), posix(mutex)));
}
int cnd_timedwait(cnd_t* condition, mtx_t* mutex, const timespec* deadline) {
  return c11_result(pthread_cond_timedwait(posix(condition), posix(mutex), deadline));
}
}

#endif
