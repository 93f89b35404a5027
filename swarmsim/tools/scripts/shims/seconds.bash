# Puts SECONDS and EPOCHSECONDS on simulated time. Bash reads this file at startup, because BASH_ENV names it.
if [ -n "${SWARMSIM_BASH_ENV-}" ]; then . "$SWARMSIM_BASH_ENV"; fi
if [[ ${BASH_EXECUTION_STRING-} == *SECONDS* ]] || { [ -f "$0" ] && grep -qI SECONDS "$0"; }; then
    unset SECONDS EPOCHSECONDS # from now on they are ordinary variables
    SECONDS=0
    EPOCHSECONDS=$(date +%s)
    _swarmsim_tick() {
        local now IFS=
        if read -r now <"$SWARMSIM_SOCKET_DIR/.now"; then
            SECONDS=$((SECONDS + now - EPOCHSECONDS)) EPOCHSECONDS=$now
        fi
    }
    set -T
    trap '{ _swarmsim_tick "$_"; } 2>/dev/null' DEBUG
fi
