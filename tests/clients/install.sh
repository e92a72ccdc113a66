#!/bin/sh
# Gets KurrentDB's clients for the languages that are here, and builds the
# applications of this folder that must be: into .clients, at the top.
#
#   install.sh         Node's, Python's, Go's and Java's
#   install.sh rust    Rust's, which takes minutes
set -e
cd "$(dirname "$0")"
to=$(realpath ../..)/.clients

has() {
    command -v "$1" >/dev/null
}

# By which the tests know whether it is still what was built.
keep_source() { # FILE FOLDER
    cp "$1" "$to/$2/"
}

if [ "$1" = rust ]; then
    has cargo || exit 0
    CARGO_TARGET_DIR=$to/rust cargo build --quiet --locked \
        --manifest-path rust/Cargo.toml
    keep_source rust/src/main.rs rust
    exit
fi

! has npm ||
    (cd node && npm install --silent --no-audit --no-fund --no-package-lock)

# One folder each: they want different versions of what they build on.
# DuckDB is for the test of docs/sql.md, and pytest-xdist for that of docs/testing.md.
for package in kurrentdbclient-1.3.5 esdbclient-1.1.7 duckdb-2.0.1 pytest_xdist-3.8.0; do
    name=${package%-*}
    [ -d "$to/python/$name/$package.dist-info" ] ||
        /usr/bin/python3 -m pip install --quiet --disable-pip-version-check \
            --root-user-action ignore --upgrade --target "$to/python/$name" \
            "$name==${package#*-}"
done

if has go; then
    (cd go && go build -o "$to/go/application" .)
    keep_source go/main.go go
fi

if has mvn && has javac; then
    mvn --quiet --batch-mode --file java/pom.xml \
        dependency:copy-dependencies -DoutputDirectory="$to/java"
    javac -cp "$to/java/*" -d "$to/java" java/Application.java
    keep_source java/Application.java java
fi
