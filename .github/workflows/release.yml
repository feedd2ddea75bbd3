# Publishes and signs the images, the chart and the npm package of a tag. See "Releasing" in CONTRIBUTING.md.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      version: ${{ steps.check.outputs.version }}
      registry: ${{ steps.check.outputs.registry }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check the tag, the changelog and the registry
        id: check
        env:
          REGISTRY_HOST: ${{ vars.REGISTRY_HOST }}
        run: |
          fail() { echo "::error::$1"; exit 1; }
          version=$(jq --raw-output .version package.json)
          [ "$GITHUB_REF_NAME" = "v$version" ] || fail "the tag is $GITHUB_REF_NAME, but package.json has version $version"
          grep --quiet "^## $version ([0-9-]*)$" CHANGELOG.md || fail "CHANGELOG.md has no dated section for $version"
          [ -n "$REGISTRY_HOST" ] || fail "set the repository variable REGISTRY_HOST: see CONTRIBUTING.md"
          # Image names must be in lower case.
          registry=$REGISTRY_HOST/$GITHUB_REPOSITORY
          printf 'version=%s\nregistry=%s\n' "$version" "${registry,,}" >>"$GITHUB_OUTPUT"

  gate:
    needs: check
    uses: ./.github/workflows/test.yml
    with:
      arguments: --release
      # Without a nightly cache, the gate also compiles Kubernetes.
      timeout-minutes: 360

  rehearsal:
    needs: check
    uses: ./.github/workflows/test.yml
    with:
      arguments: rehearsal --output out/rehearsal

  publish:
    needs: [check, gate, rehearsal]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: read
      packages: write
      # For cosign's keyless signatures.
      id-token: write
    # The images are made of the builder's own distribution, so it must be the one that CI tests.
    container: node:26-bookworm
    env:
      REGISTRY: ${{ needs.check.outputs.registry }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # For the restic of the arm64 image.
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Log in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          # crane, cosign and Helm all read Docker's credentials file.
          mkdir -p ~/.docker
          auth=$(printf '%s:%s' "$GITHUB_ACTOR" "$TOKEN" | base64 --wrap=0)
          printf '{"auths":{"%s":{"auth":"%s"}}}' "${REGISTRY%%/*}" "$auth" >~/.docker/config.json
      - name: Build, push and sign
        run: |
          node -- tools/devstack/bootstrap.mjs deploy/release-values.ts "$REGISTRY"
          node -- tools/devstack/bootstrap.mjs tools/devstack/images/release/main.ts "$REGISTRY"
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: out/release

  release:
    needs: [check, publish]
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: assets
      - name: Create the GitHub release
        env:
          GH_TOKEN: ${{ github.token }}
          VERSION: ${{ needs.check.outputs.version }}
          REGISTRY: ${{ needs.check.outputs.registry }}
        run: |
          cat >notes.md <<NOTES
          Before you upgrade, read the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/v$VERSION/CHANGELOG.md).

              helm install holdfast oci://$REGISTRY/charts/holdfast --version $VERSION --namespace holdfast-system --create-namespace
              npm install --global ./holdfast-$VERSION.tgz    # attached below

          [Security]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/v$VERSION/docs/security.md#signatures-and-sboms) shows how to verify the signatures.
          NOTES
          gh release create "v$VERSION" assets/* --repo "$GITHUB_REPOSITORY" --verify-tag \
            --title "Holdfast $VERSION" --notes-file notes.md
