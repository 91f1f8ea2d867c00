// The public headers compile after Qt's, and leave its keywords defined.
// NOLINTBEGIN(readability-identifier-naming)
#define slots
#define signals public
#define emit
#define foreach(variable, container) for (variable : container)
#define forever for (;;)
// NOLINTEND(readability-identifier-naming)

#include <troupe/client.hpp>
#include <troupe/cluster_testing.hpp>
#include <troupe/troupe.hpp>

#if !defined(slots) || !defined(signals) || !defined(emit) || !defined(foreach) || !defined(forever)
#error "a keyword of Qt is gone"
#endif

struct Click {
  int times = 0;
  TROUPE_MESSAGE(Click, times)
};

class Button : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Click>;
  void on(const Click& m) { clicks_ += m.times; }

 private:
  int clicks_ = 0;
  TROUPE_STATE(clicks_)
};
