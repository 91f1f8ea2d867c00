# A user's machine: Troupe's Debian packages on a clean system, the programs beside this file, the
# bank, and the programs of the tutorials.
ARG BASE
ARG PACKAGES
FROM $PACKAGES AS packages
# The image of a node has needed only the programs.
RUN ./bootstrap build && cpack --config build/release/CPackConfig.cmake -B /packages

FROM $BASE
COPY --from=packages /packages/*.deb /packages/
RUN echo "deb http://deb.debian.org/debian trixie-backports main" >/etc/apt/sources.list.d/backports.list \
    && apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends --target-release trixie-backports cmake \
    && apt-get install -y -qq --no-install-recommends /packages/*.deb clang-22 make python3 libgtest-dev
ENV CXX=clang++-22
RUN troupe --version && trouped --version
COPY . /user
RUN cmake -S /user -B /build -DBANK=/user/bank.cpp && cmake --build /build
RUN /build/user-test && test "$(/build/user --listen tcp://127.0.0.1:0)" = 42
RUN python3 /user/bank.test.py /build/bank troupe
WORKDIR /user
RUN cmake -S examples/tutorial -B build/tutorial && cmake --build build/tutorial \
    && build/tutorial/bank-test && build/tutorial/wordcount --version
