# A user's machine with only Troupe's packages and a compiler. The context has the packages.
ARG BASE
FROM $BASE
COPY *.deb /packages/
RUN apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends /packages/*.deb g++ cmake make \
    && rm -r /packages && useradd --create-home user
USER user
WORKDIR /home/user
RUN troupe new shop
WORKDIR shop

RUN sed -i -e 's/^struct GetTotal {/struct Count {\n  using Reply = std::int64_t;\n  TROUPE_MESSAGE(Count)\n};\n\n&/' \
    -e 's/Protocol<Add, GetTotal>;/Protocol<Add, GetTotal, Count>;\n  std::int64_t on(const Count\&) { return std::ssize(items_); }/' \
    actors.hpp
RUN cmake -B build && cmake --build build && ctest --test-dir build --output-on-failure
RUN troupe dev ./build/shop & \
    troupe wait --for nodes=3 \
    && troupe ask cart/ada Add '{"item": "tea", "cents": 500}' \
    && test "$(troupe ask cart/ada Count)" = 1 \
    && kill $! && wait $!
RUN rm -r build && ./prepare
