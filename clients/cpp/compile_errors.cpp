// What must not compile in a client; see cmake/check_compile_error.py.

#include "clients/cpp/client.hpp"

struct Mint {
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Mint)
};
struct Press {
  using Internal = troupe::actors::Protocol<Mint>;
};

#ifdef ASK_IS_PRIVATE
// error: MessageIsPrivate Mint Press
void use(const troupe::Client& client) {
  (void)client.find<Press>("press").ask(Mint{});
}
#endif

#ifdef JOB_IS_PRIVATE
// error: MessageIsPrivate Mint Press
void use(const troupe::Client& client) {
  (void)client.submit<Press>("presses", Mint{});
}
#endif
