# The image's entry point. It passes its arguments to the fulcrum command, and runs a node if there are none
# or only --insecure.
set -eu
case ${1:---insecure} in
  --insecure) ;;
  *) exec fulcrum "$@" ;;
esac

# A deployed node must not become a development node, even if its cluster file is missing.
for file in cluster.json cluster.secret n1; do
  if [ -e $file ] || [ -L $file ]; then exec fulcrum node --config cluster.json --id n1 "$@"; fi
done

if [ ! -s .fulcrum/cluster.json ]; then
  if [ ! -w . ]; then
    echo "fulcrum: user $(id -u) cannot write to $PWD. Use a named volume, or give that user the mounted folder." >&2
    exit 2
  fi
  mkdir -p -m 700 .fulcrum
  # The random name lets clients tell this cluster from another one at the same address.
  cat > .fulcrum/cluster.json <<END
{
  "name": "development-$(head -c 6 /proc/sys/kernel/random/uuid)",
  "insecure": true,
  "nodes": [{ "id": "n1", "address": "127.0.0.1:7401", "http": "127.0.0.1:7501", "listen": "0.0.0.0" }]
}
END
fi
if [ $# -gt 0 ]; then exec fulcrum node --config .fulcrum/cluster.json --id n1 "$@"; fi

# The node would create the secret, but the URL needs it first.
if [ ! -s .fulcrum/cluster.secret ]; then
  (umask 077 && node -p 'crypto.randomBytes(32).toString("base64url")' > .fulcrum/cluster.secret)
fi
echo "fulcrum: This is a single development node without TLS. Connect with $(fulcrum url --cluster .fulcrum)" >&2
exec fulcrum node --config .fulcrum/cluster.json --id n1 --require-auth
